// The browser that all tests share, and the checks that apply to every page.

import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import { after, afterEach, before } from 'node:test';
import { pathToFileURL } from 'node:url';

import { launch } from './browser.js';
import { copyOfModel, writePage } from './models.js';

assert.equal(process.argv.length, 4, 'usage: npm test -- MPCAL_BUILD SIMULATION_PAGE');
export const [command, simulationPage] = process.argv.slice(2).map((path) => resolve(path));

let browser;
let page;
const problems = [];

before(async () => {
    browser = await launch();
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => problems.push(error.stack));
    // Chromium reports violations of the page's content security policy, and invalid SVG, on the console.
    page.on(
        'console',
        (message) =>
            message.type() === 'error' && !message.location().url.includes('/api') && problems.push(message.text()),
    );
    page.on('request', (request) => {
        const isLive = request.url().startsWith('http://127.0.0.1:') && !page.url().startsWith('file:');
        if (!isLive && !request.isNavigationRequest()) problems.push(`a request for ${request.url()}`);
    });
});
afterEach(() => assert.deepEqual(problems.splice(0), []));
after(() => browser?.close());

/** Opens a file or a URL in the shared tab. */
export async function open(location, fragment = '') {
    await page.goto('about:blank');
    await page.goto((location.startsWith('http:') ? location : pathToFileURL(location).href) + fragment);
    await page.locator('h1, [role=alert]').first().waitFor();
    return page;
}

const pages = new Map();

/** Returns the page that `verify` writes for a model of the repository. */
export function verified(stem) {
    if (!pages.has(stem))
        pages.set(stem, writePage(command, copyOfModel(stem), ['verify', `${stem.split('/').at(-1)}.tla`]));
    return pages.get(stem);
}

export const section = (name) => page.getByRole('region', { name, exact: true });
export const text = async (locator) => (await locator.innerText()).replace(/\s+/g, ' ');
export const rows = () => page.getByRole('option');
export const selectedStep = async () => Number(/\d+/.exec(await page.locator('.details > h2').textContent())[0]);

/** Saves the page in both themes if the variable SCREENSHOTS names a directory. */
export async function screenshot(name) {
    if (!process.env.SCREENSHOTS) return;
    for (const colorScheme of ['dark', 'light']) {
        await page.emulateMedia({ colorScheme });
        await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
        await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${colorScheme}.png`) });
    }
}
