// Runs `mpcal-build explore`, and shows its live page in a panel beside the model.
//
// The server refuses to be framed and answers only its own page. The extension therefore fetches the page, and relays the
// page's requests. The token never enters the webview, and a remote workspace needs no forwarded port.

import { spawn, type ChildProcess } from 'node:child_process';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import * as vscode from 'vscode';

import { command, includes, modelOf } from './command';
import { createPanel } from './runPanel';

export class Explorer implements vscode.Disposable {
    private server?: ChildProcess;
    private panel?: vscode.WebviewPanel;

    async explore(uri?: string): Promise<void> {
        const model = await modelOf(uri);
        if (!model) return;
        this.dispose();
        const name = path.basename(model.fileName);
        const args = [...includes(), '--message-format', 'json', 'explore', model.fileName];
        const server = spawn(command(), args, { cwd: path.dirname(model.fileName) });
        this.server = server;
        try {
            const address = await addressOf(server);
            const html = await (await fetch(address)).text();
            if (this.server !== server) return;
            const panel = createPanel(`Exploring ${name}`, () => model.uri);
            this.panel = panel;
            panel.onDidDispose(() => server.kill());
            panel.webview.onDidReceiveMessage(async ({ type, id, body }: Record<string, unknown>) => {
                if (type !== 'call' || typeof body !== 'string') return;
                const reply = await relay(address, body);
                if (this.panel === panel && !server.killed) await panel.webview.postMessage({ id, reply });
            });
            panel.webview.html = html;
        } catch (error) {
            server.kill();
            const reason = error instanceof Error ? error.message : String(error);
            if (this.server === server) void vscode.window.showErrorMessage(`${name} cannot be explored: ${reason}`);
        }
    }

    dispose(): void {
        this.server?.kill();
        this.panel?.dispose();
        [this.server, this.panel] = [undefined, undefined];
    }
}

/** Returns the address that `server` prints. If it ends instead, fails with its first error. */
function addressOf(server: ChildProcess): Promise<URL> {
    return new Promise((resolve, reject) => {
        let problem: string | undefined;
        for (const input of [server.stdout, server.stderr].flatMap((stream) => stream ?? [])) {
            createInterface({ input }).on('line', (line) => {
                try {
                    const { url, severity, message } = JSON.parse(line) as Record<string, string | undefined>;
                    if (url) resolve(new URL(url));
                    if (severity === 'error') problem ??= message;
                } catch {
                    problem ??= line;
                }
            });
        }
        server.on('error', reject).on('close', () => reject(new Error(problem ?? 'the command has ended')));
    });
}

/** Passes a request of the page to the server. Returns the reply, or `undefined` if the server does not answer. */
async function relay(address: URL, body: string): Promise<unknown> {
    const headers = { 'X-Mpcal-Token': address.searchParams.get('token') ?? '' };
    const reply = fetch(new URL('/api', address), { method: 'POST', headers, body });
    return reply.then((response) => response.json()).catch(() => undefined);
}
