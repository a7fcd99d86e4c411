// Drives a real VS Code with the extension as a person would, and takes pictures. README.md says what it needs.

import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { chromium } from 'playwright-core';

const server = process.env.CODE_SERVER;
const command = resolve(process.env.MPCAL_BUILD ?? '../../target/debug/mpcal-build');
const port = Number(process.env.PORT ?? 18080);
const root = mkdtempSync(join(tmpdir(), 'mpcal-vscode-'));
const [data, extensions, models] = ['data', 'extensions', 'models'].map((name) => join(root, name));
if (!server) {
    throw new Error('CODE_SERVER does not name the file `out/node/entry.js` of an installed `code-server`');
}

mkdirSync(join(data, 'User'), { recursive: true });
cpSync('test/models', models, { recursive: true });
// There is a program to run.
mkdirSync(join(models, 'src'));
['Cargo.toml', 'src/main.rs'].forEach((file) => writeFileSync(join(models, file), ''));
rmSync('screenshots', { recursive: true, force: true });
const settings = {
    'mpcal.command': command,
    'workbench.startupEditor': 'none',
    'security.workspace.trust.enabled': false,
    'telemetry.telemetryLevel': 'off',
    'chat.disableAIFeatures': true,
    'workbench.secondarySideBar.defaultVisibility': 'hidden',
    'editor.minimap.enabled': false,
    'window.restoreWindows': 'none',
};
writeFileSync(join(data, 'User', 'settings.json'), JSON.stringify(settings));

const places = ['--user-data-dir', data, '--extensions-dir', extensions];
for (const extension of [...process.argv.slice(2), 'mpcal.vsix']) {
    execFileSync('node', [server, ...places, '--install-extension', extension], { stdio: 'inherit' });
}
const address = `127.0.0.1:${port}`;
const code = spawn('node', [server, ...places, '--auth', 'none', '--disable-telemetry', '--disable-update-check', '--bind-addr', address, models]);
await new Promise((listening, failed) => {
    code.on('exit', () => failed(new Error('code-server has ended')));
    code.stdout.on('data', (text) => String(text).includes('listening') && listening());
});

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--no-sandbox'] });
const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
page.setDefaultTimeout(60_000);
const picture = (name) => page.screenshot({ path: `screenshots/${name}.png` });

/** Runs a command of the palette. */
async function run(name) {
    await page.keyboard.press('F1');
    await page.locator('.quick-input-widget input').first().fill(`>${name}`);
    await page.locator('.quick-input-list .monaco-list-row', { hasText: name }).first().click();
}

async function open(file) {
    await page.locator('.explorer-folders-view .monaco-list-row', { hasText: file }).dblclick();
    await page.locator('.tab.active', { hasText: file }).waitFor();
}

try {
    await page.goto(`http://${address}/?folder=${models}`);
    await page.locator('.monaco-workbench').waitFor();

    // Above a model stand the lenses, beside variables their types.
    await open('lock.tla');
    const lens = page.locator('.codelens-decoration a', { hasText: /^check$/ });
    await lens.waitFor();
    await page.locator('.view-line', { hasText: 'Queue' }).first().waitFor();
    await page.locator('.view-line span', { hasText: /^hasLock$/ }).first().hover();
    await page.locator('.monaco-hover', { hasText: 'in Rust' }).first().waitFor();
    await picture('hover');
    await page.mouse.move(10, 10);

    // The check finds that two clients hold the lock, and shows how.
    await lens.click();
    const steps = page.locator('.panel .pane-body').locator('.monaco-list-row');
    await steps.filter({ hasText: 'initial state' }).waitFor();
    await page.locator('.statusbar-item', { hasText: 'invariant' }).waitFor();
    // The page of the run opens beside the model.
    const diagram = page.frameLocator('iframe.webview').frameLocator('#active-frame');
    await diagram.locator('.lanes .message').first().waitFor({ state: 'attached' });
    await diagram.getByRole('button', { name: 'Export SVG' }).click();
    await page.locator('.quick-input-widget', { hasText: 'lock.cfg' }).waitFor();
    await page.keyboard.press('Escape');
    // A step leads to its label.
    await steps.filter({ hasText: 'Client(1): acquire' }).click();
    await page.locator('.view-line', { hasText: 'acquire:' }).waitFor();
    await picture('counterexample');

    // The live page takes a step through the extension.
    await run('View: Close All Editors');
    await open('lock.tla');
    await run('MPCal: Explore the Model');
    await diagram.getByRole('list', { name: 'Enabled steps' }).getByRole('button').first().click();
    await diagram.getByText('Pick step 3').waitFor();
    await picture('explore');
    await page.locator('.tab', { hasText: /^lock\.tla/ }).click();

    // What the model becomes stands beside it.
    await run('MPCal: Show the Rust');
    await page.locator('.view-line', { hasText: 'generated from' }).first().waitFor();
    await picture('rust');

    // A misspelt name is in the list of problems, which leads to it.
    await run('View: Close All Editors');
    await open('broken.tla');
    await run('Problems: Focus on Problems View');
    await page.locator('.markers-panel .monaco-list-row', { hasText: 'did you mean' }).dblclick();
    await page.locator('.squiggly-error').first().waitFor();
    await picture('problems');
    // The quick fix corrects it.
    await page.keyboard.press('Control+.');
    await page.locator('.action-widget .monaco-list-row', { hasText: 'did you mean' }).waitFor();
    await picture('fix');
    await page.keyboard.press('Enter');
    await page.locator('.markers-panel .monaco-list-row', { hasText: 'did you mean' }).waitFor({ state: 'hidden' });
    await page.keyboard.press('Control+s');

    // Beginners are led from the installation to a run.
    await run('View: Close All Editors');
    await run('View: Hide Panel');
    await run('Welcome: Open Walkthrough');
    await page.locator('.quick-input-list .monaco-list-row', { hasText: 'Modular PlusCal' }).first().click();
    await page.locator('.getting-started-step', { hasText: 'Make a first model' }).first().click();
    await page.locator('.getting-started-step.expanded', { hasText: 'a small model' }).waitFor();
    await picture('walkthrough');
    console.log('all pictures are in screenshots/');
} catch (error) {
    await picture('failure');
    throw error;
} finally {
    await browser.close();
    code.removeAllListeners('exit');
    code.kill();
    rmSync(root, { recursive: true, force: true });
}
