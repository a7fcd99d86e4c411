// Starts the language server and offers what the lenses of a model say.

import * as path from 'node:path';
import * as vscode from 'vscode';
import { LanguageClient } from 'vscode-languageclient/node';

import { command, includes, modelOf } from './command';
import { Counterexample } from './counterexample';
import { Explorer } from './explore';
import { showOutput, OutputProvider } from './output';
import { Verifier } from './verify';

export async function activate(context: vscode.ExtensionContext): Promise<void> {
    const client = new LanguageClient(
        'mpcal',
        'Modular PlusCal',
        { command: command(), args: ['lsp', ...includes()] },
        {
            documentSelector: [{ language: 'tlaplus', scheme: 'file' }, { language: 'tlaplus', scheme: 'untitled' }],
            initializationOptions: { lenses: true },
        },
    );
    const counterexample = new Counterexample();
    const verifier = new Verifier(counterexample);
    const explorer = new Explorer();
    const on = (name: string, run: (argument?: string) => unknown): vscode.Disposable =>
        vscode.commands.registerCommand(name, run);
    context.subscriptions.push(
        client,
        counterexample,
        verifier,
        explorer,
        vscode.workspace.registerTextDocumentContentProvider(OutputProvider.scheme, new OutputProvider(client)),
        on('mpcal.verify', (uri) => verifier.verify(uri)),
        on('mpcal.prove', (uri) => verifier.verify(uri, 'prove')),
        on('mpcal.explore', (uri) => explorer.explore(uri)),
        on('mpcal.stop', () => verifier.stop()),
        on('mpcal.tlc', (uri) => checkWithTlc(uri)),
        on('mpcal.run', (uri) => runProgram(uri)),
        on('mpcal.showPlusCal', (uri) => showOutput(uri, 'pluscal')),
        on('mpcal.showRust', (uri) => showOutput(uri, 'rust')),
        on('mpcal.restart', () => client.restart()),
    );
    try {
        await client.start();
    } catch {
        const settings = 'Open the setting';
        const message = `\`${command()}\` cannot be started. Install it with \`cargo install --locked --path mpcal-build\`, or say where it is.`;
        if ((await vscode.window.showErrorMessage(message, settings)) === settings) {
            await vscode.commands.executeCommand('workbench.action.openSettings', 'mpcal.command');
        }
    }
}

/** TLC talks in a terminal, where it can be read and stopped. */
async function checkWithTlc(uri?: string): Promise<void> {
    const model = await modelOf(uri);
    if (model) {
        const shellArgs = [...includes(), 'tlc', model.fileName];
        const options = { name: 'TLC', shellPath: command(), shellArgs, isTransient: true };
        vscode.window.createTerminal(options).show();
    }
}

/** Runs the program of the crate that the model is in, in a terminal that can be used afterwards. */
async function runProgram(uri?: string): Promise<void> {
    const model = await modelOf(uri);
    if (model) {
        const terminal = vscode.window.createTerminal({ name: 'cargo run', cwd: path.dirname(model.fileName) });
        terminal.show();
        terminal.sendText('cargo run');
    }
}
