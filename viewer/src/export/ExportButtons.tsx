// The buttons that save the filtered diagram. Of a long run, they save the steps around the selected one.

import { useState } from 'preact/hooks';

import type { FilteredRun } from '../run/filter';
import type { Summaries } from '../run/summary';
import { save } from '../shell/host';
import type { Palette } from '../shell/theme';
import { toMermaid } from './mermaid';
import { toSvg } from './svg';

const MAX_SVG_ROWS = 1000;
/** By default, Mermaid refuses more than 500 edges or 50,000 characters. */
const MAX_MERMAID_ROWS = 400;
const MAX_MERMAID_LENGTH = 50_000;

export function ExportButtons({
    view,
    summaries,
    step,
    palette,
}: {
    view: FilteredRun;
    summaries: Summaries;
    step: number;
    palette: Palette;
}) {
    const [notice, setNotice] = useState('');
    const { rows, run } = view;
    const around = (count: number): [number, number] => {
        const first = Math.max(0, Math.min(Math.floor(view.row(step) - count / 2 + 0.5), rows.length - count));
        return [first, Math.min(rows.length, first + count)];
    };
    const offer = ([first, end]: [number, number], extension: string, type: string, text: string) => {
        const stem = run.document.title
            .replace(/^.*[/\\]|\.tla$/g, '')
            .replace(/[^\w-]+/g, '-')
            .slice(0, 60);
        save(`${stem || 'run'}.${extension}`, type, text);
        setNotice(
            end - first < rows.length ? `Exported steps ${(rows[first] ?? 0) + 1} to ${(rows[end - 1] ?? 0) + 1}.` : '',
        );
    };
    const exportSvg = () => {
        const range = around(MAX_SVG_ROWS);
        offer(range, 'svg', 'image/svg+xml', toSvg(view, summaries, range, palette));
    };
    const exportMermaid = (count: number) => {
        const text = toMermaid(view, summaries, around(count));
        if (text.length > MAX_MERMAID_LENGTH && count > 1) exportMermaid(Math.floor(count * 0.7));
        else offer(around(count), 'mmd', 'text/plain', text);
    };
    return (
        <>
            <output aria-label="Export" class="muted">
                {notice}
            </output>
            <button onClick={exportSvg}>Export SVG</button>
            <button onClick={() => exportMermaid(MAX_MERMAID_ROWS)}>Export Mermaid</button>
        </>
    );
}
