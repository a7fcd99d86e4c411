// Temporary copies of models, and the pages that `mpcal-build` writes for them.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

export const root = join(import.meta.dirname, '../../..');

const scratch = mkdtempSync(join(tmpdir(), 'mpcal-viewer-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));

/** Copies files, given relative to the repository, into a new directory. */
export function copyOf(...files) {
    const directory = mkdtempSync(join(scratch, 'model-'));
    for (const file of files) copyFileSync(join(root, file), join(directory, basename(file)));
    return directory;
}

export const copyOfModel = (stem) => copyOf(`${stem}.tla`, `${stem}.cfg`);

/** Writes the files that a chapter of the manual tells the reader to create into a new directory. */
export function copyOfChapter(name) {
    const directory = copyOf();
    const chapter = readFileSync(join(root, 'docs', name), 'utf8');
    for (const [, file, text] of chapter.matchAll(/Create\s+`(\w+\.(?:tla|cfg))`:\n\n```\w+\n(.*?)```/gs))
        writeFileSync(join(directory, file), text);
    return directory;
}

export function edit(file, text, replacement) {
    const before = readFileSync(file, 'utf8');
    assert.ok(before.includes(text), `${file} no longer contains ${text}`);
    writeFileSync(
        file,
        before.replace(text, () => replacement),
    );
}

/** Runs `mpcal-build` with `--html` in `directory`, and returns the path of the page. */
export function writePage(command, directory, args) {
    const file = join(directory, 'run.html');
    const { error, stderr } = spawnSync(command, [...args, '--html', file], {
        cwd: directory,
        stdio: ['ignore', 'ignore', 'pipe'],
    });
    assert.ifError(error);
    assert.ok(existsSync(file), `mpcal-build ${args.join(' ')} wrote no page: ${stderr}`);
    return file;
}

/** Returns the page for a raftkv whose servers forget their vote in a crash. */
export function forgottenVote(command) {
    const directory = copyOf('raftkv/raftkv.tla', 'raftkv/store.tla', 'raftkv/raftkv.cfg', 'mpcal-raft/Raft.tla');
    edit(join(directory, 'raftkv.tla'), 'mpcal_raft::Raft', 'Raft');
    edit(join(directory, 'Raft.tla'), 'await crash;', 'await crash; vote := Nobody;');
    return writePage(command, directory, ['verify', 'raftkv.tla']);
}

const DOCUMENT = /(?<=<script type="application\/json" id="run">).*?(?=<\/script>)/s;

export const documentOf = (file) => JSON.parse(DOCUMENT.exec(readFileSync(file, 'utf8'))[0]);

/** Returns a copy of the page `file` that shows another run document. */
export function withDocument(file, run) {
    const copy = join(copyOf(), 'run.html');
    writeFileSync(
        copy,
        readFileSync(file, 'utf8').replace(DOCUMENT, () => JSON.stringify(run).replaceAll('<', '\\u003c')),
    );
    return copy;
}
