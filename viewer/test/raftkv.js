// A safety violation in raftkv, and the page's controls on that run.

import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';

import { exported } from './support/browser.js';
import { command, open, rows, screenshot, section, selectedStep, text } from './support/harness.js';
import { documentOf, forgottenVote, withDocument } from './support/models.js';

describe('a safety violation in raftkv', () => {
    let file, run, crash;
    before(() => {
        file = forgottenVote(command);
        run = documentOf(file);
        crash = run.faults.find(({ kind }) => kind === 'crash').start + 1;
    });

    test('opens at the violation, with the false conjunct and its bound values', async () => {
        const page = await open(file);
        assert.match(await text(page.locator('h1')), /ElectionSafety is violated/);
        assert.equal(await selectedStep(), run.steps.length);
        const verdict = section('What went wrong');
        assert.match(await text(verdict.locator('.culprit').first()), /=/);
        for (const [name, value] of run.outcome.explanation.flatMap(({ bindings }) => bindings ?? [])) {
            if (typeof value === 'number') assert.ok((await text(verdict)).includes(`${name} = ${value}`), name);
        }
        assert.match(await text(verdict), /role\[a\] = "leader" role\[b\] = "leader" term\[a\] = 1 term\[b\] = 1/);
        assert.ok((await verdict.boundingBox()).height < page.viewportSize().height / 4);
        await screenshot('raftkv');
        await verdict.getByRole('button', { name: 'Show how the invariant leads to this' }).click();
        assert.equal(await verdict.locator('.conjuncts > li').count(), run.outcome.explanation.length);
    });

    test('keeps the header low if the summary is long', async () => {
        const summary = 'the reply is wrong; '.repeat(100);
        const page = await open(withDocument(file, { ...run, outcome: { ...run.outcome, summary } }));
        assert.ok((await page.locator('header').boundingBox()).height < 100);
        assert.ok((await section('What went wrong').textContent()).includes(summary));
    });

    test('opens the source at the deepest branch, and names the message of each step', async () => {
        const page = await open(file);
        const badge = section('Source').locator('.code', { hasText: 'while (role # Halted)' }).locator('.note');
        assert.equal(await text(badge), 'TRUE');
        const line = await section('Source').locator('.taken', { hasText: 'BecomeLeader();' }).boundingBox();
        const pane = await page.locator('.source').boundingBox();
        assert.ok(
            pane.y <= line.y && line.y + line.height <= Math.min(pane.y + pane.height, page.viewportSize().height),
        );
        assert.match(await text(rows().last()), /receives vote from Server\(\d\)/);
        assert.match(await text(section('Messages')), /never arrives: the network lost it/);

        const labels = page.locator('.lanes .label');
        const boxes = await labels.evaluateAll((all) => all.map((label) => label.getBoundingClientRect().toJSON()));
        const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
        assert.equal(boxes.length, run.messages.length);
        assert.ok(boxes.every((box, index) => !boxes.slice(0, index).some((other) => overlap(box, other))));
        assert.doesNotMatch((await labels.allTextContents()).join(), /…/);
    });

    test('draws each message from its sender to its receiver', async () => {
        const page = await open(file, '#step=1');
        const centre = async (locator, axis, size) => ((box) => box[axis] + box[size] / 2)(await locator.boundingBox());
        const point = async (lane, step) => [
            await centre(page.locator('.lane').nth(lane), 'x', 'width'),
            await centre(rows().nth(step), 'y', 'height'),
        ];
        const lines = await page
            .locator('.lanes .message.received > path:first-of-type')
            .evaluateAll((paths) =>
                paths.map((path) =>
                    [0, path.getTotalLength()]
                        .map((at) => path.getPointAtLength(at).matrixTransform(path.getScreenCTM()))
                        .flatMap(({ x, y }) => [x, y]),
                ),
            );
        const delivered = run.messages.filter(({ received }) => received !== undefined);
        assert.ok(delivered.length >= 4);
        for (const { from, sent, to, received, label } of delivered) {
            const ends = [...(await point(from, sent)), ...(await point(to, received))];
            assert.ok(
                lines.some((line) => line.every((coordinate, axis) => Math.abs(coordinate - ends[axis]) < 10)),
                label,
            );
        }
        assert.match(await page.locator('.lanes').textContent(), /vote/i);
        assert.equal(await page.locator('.lanes .fault.crash').count(), 1);
    });

    test('shows the branch that crashed, and the vote that it lost', async () => {
        const page = await open(file);
        await rows()
            .filter({ has: page.locator('[data-tag=crash]') })
            .click();
        await page.waitForURL(`**#step=${crash}`);
        assert.match((await section('Source').locator('.taken').allInnerTexts()).join(), /vote := Nobody/);
        assert.match(await text(section('Changes')), /vote [1-3] → 0/);
        const vote = section('State').locator('li.replace', { has: page.getByText('vote', { exact: true }) });
        assert.equal(await text(vote.locator('ins')), '0');
        await screenshot('raftkv-crash');
        await section('State')
            .getByRole('button', { name: run.lanes[run.steps[crash - 1].lane].name })
            .click();
        assert.equal(await vote.locator('ins').count(), 0);
    });

    test('shows the same state whichever way a step is reached', async () => {
        const page = await open(file, '#step=1');
        const states = [];
        for (let step = 0; step < run.steps.length; step += 1) {
            states.push(await section('State').textContent());
            await page.keyboard.press('j');
        }
        assert.equal(new Set(states).size, states.length);
        for (const state of states.reverse()) {
            assert.equal(await section('State').textContent(), state);
            await page.keyboard.press('k');
        }
    });

    test('follows keys and the fragment', async () => {
        const { sent, received } = run.messages.find((message) => message.received !== undefined);
        const page = await open(file, `#step=${received + 1}`);
        const last = run.steps.length;
        for (const [key, step] of [
            ['ArrowLeft', sent + 1],
            ['Home', 1],
            ['ArrowUp', 1],
            ['ArrowDown', 2],
            ['End', last],
            ['k', last - 1],
            ['f', last],
        ]) {
            await page.keyboard.press(key);
            assert.equal(await selectedStep(), step, key);
            assert.equal(await page.getByRole('listbox').getAttribute('aria-activedescendant'), `step-${step}`);
        }
        await page.evaluate(() => (window.location.hash = '#step=3'));
        await page.locator('#step-3[aria-selected=true]').waitFor();
        await open(file, '#step=-7x&process=nobody');
        assert.equal(await selectedStep(), last);
        assert.equal(await rows().count(), last);
    });

    test('filters by process and by variable, and searches', async () => {
        const page = await open(file);
        await page.getByText('Processes: all').click();
        await page.getByRole('checkbox', { name: run.lanes[1].name }).check();
        assert.equal(
            await rows().count(),
            run.steps.filter(({ lane }, step) => lane === 1 || step === 0 || step === run.outcome.step).length,
        );
        assert.equal(await page.locator('.lane').count(), 1);
        await page.getByRole('button', { name: 'Clear filters' }).click();

        await page.getByText('Variables: all').click();
        await page.getByRole('checkbox', { name: 'vote', exact: true }).check();
        await page.waitForURL('**variable=vote');
        await page.reload();
        const changesVote = ({ changes = [] }) => changes.some(([variable]) => run.variables[variable].name === 'vote');
        assert.equal(await rows().count(), run.steps.slice(0, -1).filter(changesVote).length + 2);
        assert.doesNotMatch(await text(section('State')), /term/);

        await page.keyboard.press('/');
        await page.keyboard.type('CRASHES vote');
        await page.keyboard.press('Enter');
        assert.equal(await selectedStep(), crash);
        assert.equal(await text(page.getByRole('status', { name: 'Matches' })), '1 of 1 match');
    });

    test('switches the theme, and exports the diagram', async () => {
        const page = await open(file);
        const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
        const light = await background();
        await page.getByRole('button', { name: 'Dark theme' }).click();
        assert.notEqual(await background(), light);
        assert.equal((await exported(page, 'SVG')).match(/class="message /g).length, run.messages.length);
        const mermaid = await exported(page, 'Mermaid');
        assert.match(mermaid, /^sequenceDiagram\n +participant p0 as Server\(1\)\n/);
        assert.equal(mermaid.match(/^ +p\d(->>|--\)|--x)p\d: /gm).length, run.messages.length);
    });
});
