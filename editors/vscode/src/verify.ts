// Runs `mpcal-build verify` or `prove`: progress in the status bar, what it finds in the view of counterexamples.

import { ChildProcess, spawn } from 'node:child_process';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import * as vscode from 'vscode';

import { command, includes, modelOf } from './command';
import { Counterexample, Found } from './counterexample';
import { RunPanel } from './runPanel';

interface Progress {
    distinct: number;
    depth: number;
    left: number;
}

interface Proof extends Found {
    result: string;
    assumptions: string[];
    diagnostics: {
        severity: string;
        message: string;
        primary: { path: string; line: number; column: number; end_line: number; end_column: number };
    }[];
}

export class Verifier implements vscode.Disposable {
    private readonly status = vscode.window.createStatusBarItem('mpcal.verify', vscode.StatusBarAlignment.Left);
    private readonly panel = new RunPanel();
    private readonly obligations = vscode.languages.createDiagnosticCollection('mpcal.prove');
    private running?: ChildProcess;

    constructor(private readonly counterexample: Counterexample) {
        this.status.name = 'MPCal checker';
    }

    async verify(uri?: string, tool: 'verify' | 'prove' = 'verify'): Promise<void> {
        const model = await modelOf(uri);
        if (!model) {
            return;
        }
        this.stop();
        const name = path.basename(model.fileName);
        const page = this.panel.newFile();
        const args = [...includes(), '--message-format', 'json', tool, '--html', page, model.fileName];
        const checker = spawn(command(), args, { cwd: path.dirname(model.fileName) });
        this.running = checker;
        this.show(`$(loading~spin) ${name}`, 'Click to stop', 'mpcal.stop');
        const problems: string[] = [];
        createInterface({ input: checker.stderr }).on('line', (line) => {
            const said = parse<{ progress?: Progress; severity?: string; message?: string }>(line);
            if (said?.progress && this.running === checker) {
                const { distinct, depth } = said.progress;
                this.show(`$(loading~spin) ${name}: ${distinct.toLocaleString()} states, depth ${depth}`, 'Click to stop', 'mpcal.stop');
            } else if (said?.severity === 'error' && said.message) {
                problems.push(said.message);
            }
        });
        let output = '';
        checker.stdout.on('data', (data: Buffer) => (output += data.toString()));
        const failed = await new Promise<Error | undefined>((resolve) => {
            checker.on('error', resolve);
            checker.on('close', () => resolve(undefined));
        });
        if (this.running !== checker) {
            return;
        }
        this.running = undefined;
        const found = parse<Found>(output);
        if (!found) {
            this.show(`$(error) ${name}`, failed?.message ?? problems.join('\n'), 'workbench.actions.view.problems');
            void vscode.window.showErrorMessage(failed?.message ?? problems[0] ?? `${name} cannot be checked.`);
            return;
        }
        if (tool === 'prove') {
            return this.showProof(model.uri, page, found as Proof);
        }
        const states = `${found.distinct.toLocaleString()} states in ${found.seconds.toFixed(1)} s`;
        await this.counterexample.show(model.uri, found);
        this.panel.show(model.uri, page, found.error !== null);
        if (found.error) {
            this.show(`$(error) ${name}: ${found.error}`, states, 'mpcal.counterexample.focus');
        } else {
            this.show(`$(pass) ${name}: no error, ${states}`, 'Every state was explored', 'mpcal.verify');
        }
    }

    private async showProof(model: vscode.Uri, page: string, proof: Proof): Promise<void> {
        for (const { severity, message, primary } of proof.diagnostics) {
            const file = vscode.Uri.file(path.resolve(path.dirname(model.fsPath), primary.path));
            const range = new vscode.Range(primary.line - 1, primary.column - 1, primary.end_line - 1, primary.end_column - 1);
            const level = severity === 'error' ? vscode.DiagnosticSeverity.Error : vscode.DiagnosticSeverity.Warning;
            this.obligations.set(file, [...(this.obligations.get(file) ?? []), new vscode.Diagnostic(range, message, level)]);
        }

        const error = proof.behaviour.length > 0 ? `${proof.result}: ${proof.error}` : null;
        await this.counterexample.show(model, { ...proof, error, back_to: null });
        this.panel.show(model, page, error !== null);

        const text = `$(${proof.error ? 'error' : 'pass'}) ${path.basename(model.fsPath)}: ${proof.result}`;
        this.show(text, proof.error ?? ['Assumptions:', ...proof.assumptions].join('\n'), 'workbench.actions.view.problems');
    }

    stop(): void {
        this.obligations.clear();
        this.running?.kill();
        this.running = undefined;
        this.status.hide();
    }

    dispose(): void {
        this.stop();
        this.status.dispose();
        this.panel.dispose();
        this.obligations.dispose();
    }

    private show(text: string, tooltip: string, click: string): void {
        Object.assign(this.status, { text, tooltip, command: click });
        this.status.show();
    }
}

function parse<T>(text: string): T | undefined {
    try {
        return JSON.parse(text) as T;
    } catch {
        return undefined;
    }
}
