// Text that looks like HTML, XML or Mermaid must stay text.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { exported } from './support/browser.js';
import { open, rows, screenshot, section, simulationPage, text, verified } from './support/harness.js';
import { documentOf, withDocument } from './support/models.js';

const SAFE_TEXT = String.raw`(?:[\p{L}\p{N} _.,()=+/-]|#\d+;)+`;
const MERMAID_LINE = new RegExp(
    String.raw`^(sequenceDiagram|flowchart TD|loop forever|end|s\d+ --> s\d+|s\d+\["${SAFE_TEXT}(<br>${SAFE_TEXT})*"\]|` +
        String.raw`s\d+ --- outcome\(\["${SAFE_TEXT}"\]\)|(participant p\d+ as|Note over p\d+(,p\d+)?:|p\d+(->>|--\)|--x)p\d+:) ${SAFE_TEXT})$`,
    'u',
);

/** Visits the last steps and exports the diagram. Returns the text of the SVG file and the decoded Mermaid text. */
async function assertInert(page) {
    for (let step = 0; step < 4; step += 1) {
        assert.equal(await page.locator('#app :is(img, script, style, iframe, a, [onclick], [onerror])').count(), 0);
        await page.keyboard.press('k');
    }
    assert.equal(await page.evaluate(() => window.injected), undefined);
    const svg = await page.evaluate(
        (source) => {
            const { documentElement } = new DOMParser().parseFromString(source, 'image/svg+xml');
            return {
                tags: [...documentElement.querySelectorAll('*')].map(({ localName }) => localName),
                text: documentElement.textContent,
            };
        },
        await exported(page, 'SVG'),
    );
    assert.deepEqual(
        svg.tags.filter((tag) => !['svg', 'g', 'title', 'text', 'rect', 'circle', 'path'].includes(tag)),
        [],
    );
    const mermaid = await exported(page, 'Mermaid');
    for (const line of mermaid.trim().split('\n')) assert.match(line.trim(), MERMAID_LINE);
    return [svg.text, mermaid.replace(/#(\d+);/g, (_, code) => String.fromCodePoint(Number(code)))];
}

describe('hostile strings', () => {
    test('in a model stay text in the page and in its exports', async () => {
        const page = await open(verified('viewer/test/models/hostile'));
        assert.ok((await text(section('State'))).includes('</script><script>window.injected=1</script>]]>&amp;'));
        assert.ok((await text(rows().nth(1))).includes('<b onclick="window.injected=1">bold</b>'));
        await screenshot('hostile');
        for (const decoded of await assertInert(page)) assert.ok(decoded.includes('<b onclick='));
    });

    test('in any field of a run document stay text', async () => {
        const hostile = '<img src=x onerror="window.injected=1">\u0000\u202e\ud800\n;%%`"&';
        const poison = (value, key) => {
            if (typeof value === 'string') return ['format', 'kind'].includes(key) ? value : hostile + value;
            if (Array.isArray(value)) return value.map((item) => poison(item));
            return typeof value === 'object' && value
                ? Object.fromEntries(Object.entries(value).map(([name, item]) => [name, poison(item, name)]))
                : value;
        };
        for (const file of [
            verified('viewer/test/models/retry'),
            verified('tests/fixtures/book/seats/Seats'),
            simulationPage,
        ]) {
            const page = await open(withDocument(file, poison(documentOf(file))));
            for (const decoded of await assertInert(page)) assert.ok(decoded.includes('<img src=x'));
        }
    });
});
