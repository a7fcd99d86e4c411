// Runs of 100,000 steps. The limits on time are loose, because tests share the machine; the times are reported.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';

import { exported } from './support/browser.js';
import { command, open, rows, screenshot, section, selectedStep, text } from './support/harness.js';
import { copyOfModel, edit, writePage } from './support/models.js';

/** Checks the page of a model in which the variable `count` is the number of the step. */
async function assertResponsive(context, model, length) {
    const directory = copyOfModel(`viewer/test/models/${model}`);
    edit(join(directory, `${model}.cfg`), '100000', String(length));
    const file = writePage(command, directory, ['verify', '--depth-first', '200000', `${model}.tla`]);
    let page;
    const timed = async (name, limit, action) => {
        const start = performance.now();
        await action();
        await page.evaluate(() => new Promise(requestAnimationFrame));
        const elapsed = Math.round(performance.now() - start);
        context.diagnostic(`${name}: ${elapsed} ms`);
        assert.ok(elapsed < limit, `${name} took ${elapsed} ms`);
    };
    const assertShows = async (step) => {
        assert.equal(await selectedStep(), step);
        assert.match(await text(section('State')), new RegExp(`count ${step - 1} → ${step}\\b`));
        const box = await page.getByRole('option', { selected: true }).boundingBox();
        assert.ok(box.y > 0 && box.y < 900, 'the selected row is in view');
        assert.ok((await rows().count()) < 50);
    };

    await timed('load', 30_000, async () => (page = await open(file)));
    await assertShows(length);
    await timed('jump to the first step', 10_000, () => page.keyboard.press('Home'));
    await timed('jump to the last step', 10_000, () => page.keyboard.press('End'));
    await timed('previous step', 5000, () => page.keyboard.press('k'));
    await assertShows(length - 1);

    const middle = length / 2 + 5;
    await timed('scroll to the middle', 10_000, async () => {
        await page.locator('.scroller').evaluate((scroller) => scroller.scrollTo(0, scroller.scrollHeight / 2));
        await page.locator(`#step-${middle}`).waitFor();
    });
    assert.ok((await text(page.locator(`#step-${middle}`))).includes(`count: ${middle - 1} → ${middle}`));

    const target = length * 0.8 + 7;
    const searchBox = page.getByRole('searchbox');
    await timed('first search', 30_000, () => searchBox.fill('1234'));
    await timed('later search', 10_000, () => searchBox.fill(`count: ${target}`));
    await page.keyboard.press('Enter');
    await assertShows(target);
    await screenshot(model);

    assert.ok((await exported(page, 'Mermaid')).length <= 50_000);
    const [, first, last] = /Exported steps (\d+) to (\d+)/.exec(
        await text(page.getByRole('status', { name: 'Export' })),
    );
    assert.ok(Number(first) < target && target < Number(last));
    return page;
}

describe('long runs', () => {
    test('a timeline of 100,000 steps stays responsive', (context) => assertResponsive(context, 'tick', 100_000));

    // A debug build takes too long for CI to find the full run.
    const length = process.env.MPCAL_NIGHTLY ? 100_000 : 2000;
    test(`a sequence diagram of ${length.toLocaleString('en')} steps stays responsive`, async (context) => {
        const page = await assertResponsive(context, 'rally', length);
        assert.ok((await page.locator('.lanes .message.received').count()) > 10);
    });
});
