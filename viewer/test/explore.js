// The live page of `mpcal-build explore`.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { describe, test } from 'node:test';

import { command, open, rows, screenshot, section, text } from './support/harness.js';
import { copyOfModel, edit } from './support/models.js';

function addressOf(server) {
    return new Promise((resolve, reject) => {
        let output = '';
        const read = (data) => {
            output += data;
            const address = /(http:\/\/127\.0\.0\.1:\S+)\s/.exec(output);
            if (address) resolve(address[1]);
        };
        server.stdout.on('data', read);
        server.stderr.on('data', read);
        server.on('error', reject).on('exit', () => reject(new Error(`explore has ended: ${output}`)));
    });
}

const expect = (locator, hasText) => locator.filter({ hasText }).waitFor();

/** Opens the page of `explore` for a copy of a model with one initial state, until the end of the test `context`. */
async function explore(context, name) {
    const directory = copyOfModel(`viewer/test/models/${name}`);
    const server = spawn(command, ['explore', `${name}.tla`], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] });
    context.after(() => server.kill());
    const page = await open(await addressOf(server));
    const live = section('Explore');
    await expect(live, 'Pick step 2');

    const choices = live.getByRole('list', { name: 'Enabled steps' }).getByRole('button');
    const value = live.getByRole('status', { name: 'Value' });
    return { model: join(directory, `${name}.tla`), server, page, live, choices, value };
}

describe('explore', () => {
    test('a double click takes one step', async (context) => {
        const { page, live, choices } = await explore(context, 'tick');
        // The second click comes after the answer to the first, and hits the next step.
        await choices.first().click();
        await expect(live, 'Pick step 3');
        await choices.first().hover();
        await page.mouse.down({ clickCount: 2 });
        await page.mouse.up({ clickCount: 2 });
        await expect(live, /Pick step \d(?!.*Computing)/s);
        assert.equal(await rows().count(), 2);
    });

    test('a slow expression shows that it runs, and delays only one step', async (context) => {
        const { page, live, choices, value } = await explore(context, 'tick');
        let evaluationCount = 0;
        const count = (request) => (evaluationCount += Number(request.postData()?.includes('"evaluate"') ?? false));
        page.on('request', count);
        context.after(() => page.off('request', count));

        await live.getByRole('textbox').fill(String.raw`\A a, b, c \in 1..10000 : a + b + c > count`);
        await page.keyboard.press('Enter');
        await expect(value, 'Evaluating');
        await choices.first().click();
        await expect(live.getByRole('status', { name: 'Progress' }), 'Computing');
        await screenshot('explore-busy');

        for (const step of [3, 4]) {
            await expect(live, `Pick step ${step}`);
            await expect(value, 'This expression is slow');
            await choices.first().click();
        }
        assert.equal(evaluationCount, 1);

        await expect(live, 'Pick step 5');
        await live.getByRole('textbox').fill('10 * count');
        await page.keyboard.press('Enter');
        await expect(value, '= 40');
    });

    test('takes steps, goes back, evaluates, and reloads on save', async (context) => {
        const { model, server, page, live, choices, value } = await explore(context, 'retry');
        await choices.filter({ hasText: 'send', hasNotText: 'losses' }).click();
        await expect(live, 'Pick step 3');
        await choices.filter({ hasText: 'serve' }).click();
        await expect(live, 'Pick step 4');
        assert.equal(await page.locator('.lanes .message.received').count(), 1);

        await live.getByRole('textbox').fill('<<answered, losses + 1>>');
        await page.keyboard.press('Enter');
        await expect(value, '<<TRUE, 2>>');
        await screenshot('explore');
        await rows().nth(1).click();
        await expect(value, '<<FALSE, 2>>');
        await live.getByRole('button', { name: 'Go back to step 2' }).click();
        await expect(live, 'Pick step 3');
        assert.equal(await rows().count(), 2);

        edit(model, 'losses = 1, answered', 'losses = undefined, answered');
        await expect(live.getByRole('alert'), 'undefined');
        assert.equal(await rows().count(), 2);
        edit(model, 'losses = undefined, answered', 'losses = 5, answered');
        await expect(value, '<<FALSE, 6>>');

        await live.getByRole('textbox').fill('missing');
        await page.keyboard.press('Enter');
        await expect(value.locator('.problem'), 'missing');
        await live.getByRole('button', { name: 'Undo' }).click();
        await expect(live, 'Pick step 2');

        server.kill();
        await once(server, 'exit');
        await expect(live.getByRole('alert'), 'does not answer');
        assert.match(await text(rows().first()), /initial state/i);
    });
});
