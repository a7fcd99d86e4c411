// Exports the sequence diagram of a planted Raft bug. Usage: npm run picture -- MPCAL_BUILD OUTPUT.svg

import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import { exported, launch } from '../test/support/browser.js';
import { forgottenVote } from '../test/support/models.js';

const [command, output] = process.argv.slice(2).map((path) => resolve(path));
const file = forgottenVote(command);
const browser = await launch();
try {
    const page = await browser.newPage({ colorScheme: 'light' });
    await page.goto(`${pathToFileURL(file).href}#variable=role&variable=term&variable=vote`);
    writeFileSync(output, await exported(page, 'SVG'));
} finally {
    await browser.close();
}
