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

describe('explore', () => {
    test('takes steps, goes back, evaluates, and reloads on save', async (context) => {
        const directory = copyOfModel('viewer/test/models/retry');
        const model = join(directory, 'retry.tla');
        const server = spawn(command, ['explore', 'retry.tla'], { cwd: directory, stdio: ['ignore', 'pipe', 'pipe'] });
        context.after(() => server.kill());
        const page = await open(await addressOf(server));
        const live = section('Explore');
        const choices = live.getByRole('list', { name: 'Enabled steps' }).getByRole('button');
        const value = live.getByRole('status', { name: 'Value' });
        const expect = (locator, hasText) => locator.filter({ hasText }).waitFor();

        await expect(live, 'Pick step 2');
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
