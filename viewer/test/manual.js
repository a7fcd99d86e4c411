// The counterexamples that the tutorial and the patterns ask the reader to look at.

import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';

import { exported } from './support/browser.js';
import { command, open, rows, screenshot, section, text } from './support/harness.js';
import { copyOfChapter, documentOf, edit, withDocument, writePage } from './support/models.js';

/** Returns the page for a pattern with its mistake, which consists of pairs of a text and its replacement. */
function mistaken(pattern, ...mistake) {
    const directory = copyOfChapter('patterns.md');
    copyFileSync(join(directory, 'safe.cfg'), join(directory, `${pattern}.cfg`));
    for (const [right, wrong] of mistake) edit(join(directory, `${pattern}.tla`), right, wrong);
    return writePage(command, directory, ['verify', '--threads', '1', `${pattern}.tla`]);
}

/** Returns the text of each arrow, with the texts of the labels that touch it. */
function labelsByArrow(page) {
    return page.locator('.lanes').evaluate((lanes) =>
        [...lanes.querySelectorAll('.message')].map((message) => {
            const path = message.querySelector('path');
            const points = Array.from({ length: path.getTotalLength() }, (_, at) =>
                path.getPointAtLength(at).matrixTransform(path.getScreenCTM()),
            );
            const touches = ({ left, right, top, bottom }) =>
                points.some(({ x, y }) => left <= x && x <= right && top <= y && y <= bottom);
            const labels = [...lanes.querySelectorAll('.label')]
                .filter((label) => touches(label.querySelector('rect').getBoundingClientRect()))
                .map((label) => [...label.querySelectorAll('text')].map((line) => line.textContent).join(' '));
            return [message.querySelector('title').textContent, labels];
        }),
    );
}

describe('the patterns', () => {
    test('the shard is one message, which the crash loses', async () => {
        const page = await open(
            mistaken('shard', ['import DurableLink', 'import ReliableLink'], ['via DurableLink', 'via ReliableLink']),
        );
        assert.deepEqual(await labelsByArrow(page), [['0', ['0']]]);
        assert.equal(await page.locator('.lanes .message.lost').count(), 1);
        assert.match(await text(section('Messages')), /Loses 0 from Server\(1\) \( ?sent in step 2 ?\)/);
        assert.doesNotMatch(await text(page.locator('.legend')), /in transit/);
        assert.match(await exported(page, 'Mermaid'), /p0--xp1: 0 \(lost in step 3\)/);
        await screenshot('shard');
    });

    test('each arrow of the lease has its own label, and no other', async (context) => {
        const page = await open(mistaken('leader', ['granted := grant.number = number', 'granted := TRUE']));
        const size = page.viewportSize();
        context.after(() => page.setViewportSize(size));
        for (const width of [1920, 1440, 1280, 1024]) {
            await page.setViewportSize({ width, height: size.height });
            await page.reload();
            await page.locator('.lanes .label').first().waitFor();
            await screenshot(`lease-${width}`);
            const arrows = await labelsByArrow(page);
            assert.equal(arrows.length, 5);
            for (const [message, labels] of arrows) assert.deepEqual(labels, [message], `${width} pixels`);
        }
    });
});

describe('the tutorial', () => {
    let file;
    before(() => {
        file = writePage(command, copyOfChapter('first-steps.md'), ['verify', '--threads', '1', 'orders.tla']);
    });

    test('the whole invariant is shown, with its false part marked', async () => {
        await open(file);
        const verdict = section('What went wrong');
        assert.match(await text(verdict.locator('.excerpt')), /NoOrderIsLost == .*\\A reply .* = reply\.order/);
        assert.deepEqual(await verdict.locator('.culprit mark').allInnerTexts(), ['reply.id \\in DOMAIN stored']);
        await screenshot('tutorial');
    });

    test('a false part in another operator is shown after the invariant', async () => {
        const directory = copyOfChapter('first-steps.md');
        const model = join(directory, 'orders.tla');
        edit(model, 'reply.id \\in DOMAIN stored /\\', 'IsStored(reply.id) /\\');
        edit(model, 'NoOrderIsLost ==', 'IsStored(id) ==\n  id \\in DOMAIN stored\n\nNoOrderIsLost ==');
        await open(writePage(command, directory, ['verify', 'orders.tla']));
        const marks = await section('What went wrong').locator('.culprit mark').allInnerTexts();
        assert.deepEqual(marks, ['IsStored(reply.id)', 'id \\in DOMAIN stored']);
        await screenshot('tutorial-operator');
    });

    test('the lines that receive and send are marked', async () => {
        await open(file, '#step=3');
        const marked = (note) => section('Source').locator('.code', { hasText: note }).locator('mark');
        assert.equal(await text(marked('receives')), 'inbox[self]');
        assert.match(await text(marked('sends')), /^answers\["front"\]/);
        await screenshot('tutorial-send');

        // One line has both arms of the `either`.
        await open(file, '#step=4');
        assert.deepEqual(await section('Source').locator('mark').allInnerTexts(), ['answers[self]']);
    });

    test('the step of a hidden process keeps its name in Mermaid', async () => {
        const page = await open(file, `#process=${encodeURIComponent('Front("front")')}`);
        const mermaid = await exported(page, 'Mermaid');
        assert.doesNotMatch(mermaid, /participant p1/);
        assert.match(mermaid, /Note over p0: 4\. relay\n/);
        assert.match(mermaid, /Note over p0: 5\. Store\(#34;store#34;\) NodeCrash/);
    });

    test('a crash stays visible with any process of its node', async () => {
        const run = documentOf(file);
        const faults = run.faults.map((fault) => ({ ...fault, lanes: [1, 0] }));
        const shared = withDocument(file, { ...run, faults, outcome: { kind: 'ok', summary: '' } });
        await open(shared, `#process=${encodeURIComponent('Front("front")')}`);
        assert.match(await text(rows().last()), /crash/);
    });
});
