// The page that `mpcal-build verify --html` writes, shown in a panel beside the model.

import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import * as vscode from 'vscode';

export class RunPanel implements vscode.Disposable {
    private readonly directory = mkdtempSync(path.join(tmpdir(), 'mpcal-run-'));
    private fileCount = 0;
    private panel?: vscode.WebviewPanel;
    private model?: vscode.Uri;

    /** Returns a new path for `--html`. A stopped check may still write its page, so no two checks share a path. */
    newFile(): string {
        this.fileCount += 1;
        return path.join(this.directory, `${this.fileCount}.html`);
    }

    /** Shows the page in `file` and deletes the file. A passing check only updates a panel that is already open. */
    show(model: vscode.Uri, file: string, hasFailed: boolean): void {
        try {
            if (!hasFailed && !this.panel) return;
            // A check that ends before its search, as for a syntax error, writes no page.
            if (!existsSync(file)) {
                this.panel?.dispose();
                return;
            }
            const html = readFileSync(file, 'utf8');
            this.model = model;
            if (!this.panel) {
                this.panel = createPanel('Run', () => this.model);
                this.panel.onDidDispose(() => (this.panel = undefined));
            }
            this.panel.title = `Run of ${path.basename(model.fsPath)}`;
            this.panel.webview.html = html;
            if (hasFailed) this.panel.reveal(undefined, true);
        } catch (error) {
            void vscode.window.showErrorMessage(`The run cannot be shown: ${String(error)}`);
        } finally {
            rmSync(file, { force: true });
        }
    }

    dispose(): void {
        this.panel?.dispose();
        rmSync(this.directory, { recursive: true, force: true });
    }
}

/** Opens a panel for the page of a run. `model` returns the file beside which exported diagrams are offered. */
export function createPanel(title: string, model: () => vscode.Uri | undefined): vscode.WebviewPanel {
    const position = { viewColumn: vscode.ViewColumn.Beside, preserveFocus: true };
    const options = { enableScripts: true, localResourceRoots: [], retainContextWhenHidden: true };
    const panel = vscode.window.createWebviewPanel('mpcal.runPanel', title, position, options);
    panel.webview.onDidReceiveMessage((message: Record<string, unknown>) => save(model(), message));
    return panel;
}

/** Saves an exported diagram, since a webview cannot download files. */
async function save(model: vscode.Uri | undefined, { type, name, text }: Record<string, unknown>): Promise<void> {
    if (type !== 'save' || typeof name !== 'string' || typeof text !== 'string' || !model) return;
    const target = await vscode.window.showSaveDialog({ defaultUri: vscode.Uri.joinPath(model, '..', path.basename(name)) });
    if (!target) return;
    try {
        await vscode.workspace.fs.writeFile(target, Buffer.from(text));
    } catch (error) {
        void vscode.window.showErrorMessage(`${target.fsPath} cannot be written: ${String(error)}`);
    }
}
