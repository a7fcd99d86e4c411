// Starts checks and parses their output with the source of the TLA+ extension, whose checkout is the argument.
// Only the API of VS Code is replaced. The current directory has T.tla, and the checker as home/bin/java.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const Module = require('node:module');
const path = require('node:path');
const moment = require('moment');
const typescript = require('typescript');

class Position {
    constructor(line, character) {
        Object.assign(this, { line, character });
    }
}

class Range {
    constructor(line, character, endLine, endCharacter) {
        this.start = new Position(line, character);
        this.end = new Position(endLine, endCharacter);
    }
}

class Diagnostic {
    constructor(range, message, severity) {
        Object.assign(this, { range, message, severity });
    }
}

const complaints = [];
const complain = (message) => complaints.push(message);
const settings = { 'tlaplus.java.home': path.resolve('home') };
const uri = (fsPath) => ({ fsPath, with: () => uri(fsPath) });
const vscode = {
    Position,
    Range,
    Diagnostic,
    DiagnosticSeverity: { Error: 0, Warning: 1 },
    EventEmitter: class {},
    Uri: { file: uri },
    window: { showErrorMessage: complain, showWarningMessage: complain },
    workspace: { getConfiguration: () => ({ get: (name, fallback) => settings[name] ?? fallback, inspect() {} }) },
};
console.error = console.log = complain;

const load = Module._load;
Module._load = (name, ...rest) => ({ vscode, moment, 'moment/moment': moment })[name] ?? load(name, ...rest);
require.extensions['.ts'] = (module, file) => {
    const options = { module: 'commonjs', target: 'es2020', esModuleInterop: true };
    module._compile(typescript.transpile(fs.readFileSync(file, 'utf8'), options), file);
};
const extension = (name) => require(path.join(process.argv[2], 'src', name));
const { runTlc } = extension('tla2tools');
const { TlcModelCheckerStdoutParser } = extension('parsers/tlc');
const { CheckState, ModelCheckResultSource } = extension('model/check');

async function check(entries, module = 'T.tla') {
    fs.writeFileSync('T.cfg', `CONSTANT Q = z P = {b, a} ${entries}`);
    const output = (await runTlc(path.resolve(module), path.resolve('T.cfg'), false)).mergedOutput;

    let result;
    const update = (latest) => (result = latest);
    await new TlcModelCheckerStdoutParser(ModelCheckResultSource.Process, output, undefined, false, update).readAll();
    assert.deepEqual(complaints, []);
    return result;
}

async function main() {
    const passed = await check('SPECIFICATION Spec');
    assert.equal(passed.state, CheckState.Success);
    assert.equal(passed.initialStatesStat.at(-1).distinct, 5);
    assert.deepEqual(
        passed.coverageStat.map((row) => `${path.basename(row.filePath)} ${row.action} ${row.distinct}:${row.total}`),
        ['T.tla Init 1:1', 'T.tla Add 4:6', 'T.tla Reset 0:2'],
    );

    const violated = await check('INIT Wrapped NEXT Unwrap INVARIANT Tagged');
    const [, last] = violated.errors[0].errorTrace;
    assert.equal(violated.state, CheckState.Error);
    assert.equal(last.title, 'Unwrap in T');
    assert.equal(last.variables.items[0].items[1].items.length, 8);
    assert.ok(fs.existsSync(violated.traceFilePath));

    const cycle = await check('SPECIFICATION Spec PROPERTY Settles');
    assert.equal(cycle.errors[0].errorTrace.at(-1).title, 'Reset in T (Back to state)');
    const stuttering = await check('INIT Init NEXT Next PROPERTY Settles');
    assert.equal(stuttering.errors[0].errorTrace.at(-1).title, 'Stuttering');

    const failed = await check('INIT Init NEXT Divides');
    assert.equal(failed.errors[0].lines.at(-1).spans[0].filePath, path.resolve('T.tla'));

    fs.writeFileSync('Outer.tla', '---- MODULE Outer ----\nEXTENDS Inner, T\n\nA == typo\n====');
    for (const [body, expected] of [['slip', ['Inner.tla:3', 'Outer.tla:4']], [')', ['Inner.tla:3']]]) {
        fs.writeFileSync('Inner.tla', `---- MODULE Inner ----\nEXTENDS Naturals\nB == ${body}\n====`);
        const messages = (await check('SPECIFICATION Spec', 'Outer.tla')).sanyMessages.getMessages();
        const located = messages.map((own) => `${path.basename(own.filePath)}:${own.diagnostic.range.start.line + 1}`);
        assert.deepEqual(located.sort(), expected);
    }
}

main();
