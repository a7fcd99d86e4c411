// Bundles the page into the assets that the crate mpcal-view embeds. With `--check`, fails if they are out of date.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { build } from 'esbuild';

const root = join(import.meta.dirname, '..');
const read = (file) => readFileSync(join(root, file), 'utf8');

const libraries = Object.entries(JSON.parse(read('package.json')).dependencies);
const notices = libraries.map(
    ([name, version]) => `${name} ${version}\n\n${read(`node_modules/${name}/LICENSE`).trim()}`,
);
const origin = 'Generated from the directory `viewer` by `npm run build`. Do not edit.';

const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: [
        { in: 'src/main.tsx', out: 'viewer' },
        { in: 'src/styles/page.css', out: 'viewer' },
    ],
    outdir: '../mpcal-view/assets',
    bundle: true,
    minify: true,
    lineLimit: 160,
    format: 'iife',
    target: 'es2022',
    banner: { js: `/*! ${origin}\n\nIncludes ${notices.join('\n\n')}\n*/`, css: `/* ${origin} */` },
    write: false,
});

for (const { path, text } of outputFiles) {
    const name = relative(join(root, '..'), path);
    const forbidden = /<\/script|<\/style|<!--|\r/i.exec(text);
    if (forbidden) {
        throw new Error(`${name} cannot be inlined in HTML, because it contains ${JSON.stringify(forbidden[0])}`);
    }
    if (!process.argv.includes('--check')) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, text);
    } else if (readFileSync(path, 'utf8') !== text) {
        console.error(`${name} is out of date: run \`npm run build\` in the directory viewer`);
        process.exitCode = 1;
    }
}
