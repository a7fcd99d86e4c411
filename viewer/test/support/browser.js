// Headless Chromium, found on the PATH or through the variable CHROMIUM.

import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { chromium } from 'playwright-core';

export function launch() {
    const directories = (process.env.PATH ?? '').split(delimiter);
    const candidates = ['chromium', 'chromium-browser', 'google-chrome'].flatMap((name) =>
        directories.map((path) => join(path, name)),
    );
    const executablePath = process.env.CHROMIUM ?? candidates.find(existsSync);
    if (!executablePath) {
        throw new Error('Chromium is not on the PATH: install it, or set CHROMIUM to its path');
    }
    return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] });
}

/** Clicks "Export SVG" or "Export Mermaid", and returns the text of the downloaded file. */
export async function exported(page, format) {
    const [download] = await Promise.all([
        page.waitForEvent('download'),
        page.getByRole('button', { name: `Export ${format}` }).click(),
    ]);
    return readFileSync(await download.path(), 'utf8');
}
