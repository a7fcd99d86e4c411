// One page for each other kind of run.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';

import { exported } from './support/browser.js';
import { command, open, rows, screenshot, section, simulationPage, text, verified } from './support/harness.js';
import { copyOf, copyOfModel, documentOf, edit, withDocument, writePage } from './support/models.js';

describe('other runs', () => {
    test('a liveness violation marks its cycle and its lost messages', async () => {
        const file = verified('viewer/test/models/retry');
        const { steps, outcome } = documentOf(file);
        const page = await open(file);
        assert.ok(outcome.cycle < steps.length - 2);
        assert.equal(await page.locator('.row.repeats').count(), steps.length - 1 - outcome.cycle);
        assert.match(
            await text(section('What went wrong')),
            new RegExp(`Steps ${outcome.cycle + 2} to ${steps.length} repeat forever`),
        );
        assert.match(await text(section('What went wrong')), /Answered == /);
        assert.ok((await page.locator('.lanes .message.lost').count()) > 0);
        assert.match((await rows().allInnerTexts()).join(), /The request was lost/);
        assert.match(await exported(page, 'Mermaid'), /loop forever\n[^]*p1--xp0: ping[^]*\n +end\n/);
        await screenshot('liveness');
    });

    test('a run that stutters repeats no step', async () => {
        const file = verified('viewer/test/models/stall');
        const run = documentOf(file);
        const timeline = { ...run, lanes: [], steps: run.steps.map((step) => ({ ...step, lane: undefined })) };
        for (const [location, note] of [
            [file, /Note over p0: The run stays in the state of step 2 forever/],
            [withDocument(file, timeline), /s1 -\.- cycle\(\["The run stays in the state of step 2 forever/],
        ]) {
            const page = await open(location);
            const mermaid = await exported(page, 'Mermaid');
            assert.match(mermaid, note);
            assert.doesNotMatch(mermaid, /loop forever|forever \.->/);
            assert.equal(await page.locator('.row.repeats').count(), 0);
        }
    });

    test('a failed simulation shows its seed and each kind of fault', async () => {
        const { faults, outcome } = documentOf(simulationPage);
        const page = await open(simulationPage);
        assert.ok((await page.locator('h1').textContent()).includes(outcome.summary));
        assert.match(await text(page.locator('.facts')), /seed \d+/);
        await screenshot('simulation');
        assert.ok(faults.length > 0);
        for (const [kind, fault] of new Map(faults.map((fault) => [fault.kind, fault]))) {
            await open(simulationPage, `#step=${fault.start + 1}`);
            assert.ok((await page.locator('.inspector .fault').allTextContents()).includes(fault.text));
            assert.ok((await page.locator(`.lanes .fault.${kind === 'pause' ? 'other' : kind}`).count()) > 0);
            await screenshot(`simulation-${kind}`);
        }
    });

    test('a rejected step log shows the step and the reason', async () => {
        const directory = copyOf(
            'tests/compat/stored.tla',
            'tests/compat/stored.cfg',
            'tests/compat/b166118/files/stored.steps',
        );
        edit(join(directory, 'stored.tla'), 'finished := number;', 'finished := IF number = 2 THEN 7 ELSE number;');
        const page = await open(writePage(command, directory, ['trace', 'check', 'stored.tla', 'stored.steps']));
        assert.match(await text(page.getByRole('option', { selected: true })), /rejected.*announce/);
        assert.match(await text(page.locator('.reason')), /finished/);
        assert.match(await text(section('Reads and writes')), /write finished 2/);
        assert.match(await text(section('Source')), /THEN 7/);
        await screenshot('rejected');
    });

    test('a plain TLA+ specification gets a timeline of actions', async () => {
        const page = await open(verified('tests/fixtures/book/seats/Seats'));
        assert.equal(await section('Timeline').locator('.lane').count(), 0);
        assert.deepEqual(
            (await rows().locator('b').allInnerTexts()).map((name) => /\w+/.exec(name)[0]),
            ['Initial', 'Offer', 'Offer', 'Sell', 'Sell'],
        );
        assert.match(await text(section('Source')), /sold' = sold \+ 1/);
        assert.match(await text(section('State')), /sold 1 → 2/);
        assert.match(await text(section('State').locator('.remove')), /ann|bob/);
        assert.match(await text(section('What went wrong')), /sold <= Capacity/);
        assert.match(await exported(page, 'Mermaid'), /^flowchart TD\n[^]*s3 --> s4/);
        await screenshot('plain');
    });

    test('a passing check has no steps', async () => {
        const directory = copyOfModel('tests/fixtures/book/seats/Seats');
        edit(join(directory, 'Seats.cfg'), '{ann, bob}', '{ann}');
        const page = await open(writePage(command, directory, ['verify', 'Seats.tla']));
        assert.match(await text(page.locator('#app')), /no error was found.*no steps/i);
    });

    test('a document of another version is refused', async () => {
        const file = verified('tests/fixtures/book/seats/Seats');
        const page = await open(withDocument(file, { ...documentOf(file), version: 2 }));
        assert.match(await text(page.getByRole('alert')), /expected version 1 .* found version 2/);
    });
});
