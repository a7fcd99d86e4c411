// The diagram as Mermaid text: a sequence diagram, or a flowchart for a run without processes.

import type { FilteredRun } from '../run/filter';
import { headline, type Summaries } from '../run/summary';
import { printable, shorten } from '../run/value';

/**
 * Writes every character that could have a meaning in Mermaid as an entity code. Mermaid finds the statement
 * `direction TB` even inside quotes, so the space after that word is encoded too. It looks for formulas (`$$`) and
 * icons (`fa:fa-`) after decoding, so a zero-width space breaks those up.
 */
function escape(text: string): string {
    const special = /[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;
    const inert = shorten(printable(text), 100).replace(/\$(?=\$)|:(?=fa-)/g, '$&\u200b');
    return inert.replace(special, (character) => `#${character.codePointAt(0) ?? 0};`) || '#32;';
}

export function toMermaid(view: FilteredRun, summaries: Summaries, [first, end]: [number, number]): string {
    const steps = view.rows.slice(first, end);
    const [kind, ...lines] = (view.columns.length > 0 ? sequence : flowchart)(view, summaries, steps);
    return `${[kind, ...lines.map((line) => `    ${line}`)].join('\n')}\n`;
}

/** Returns the first of `steps` that repeats forever, unless the export cuts off a part of the cycle. */
function loopStart({ run, rows }: FilteredRun, steps: number[]): number | undefined {
    const start = rows.find((step) => run.repeats(step));
    return start !== undefined && steps.includes(start) && steps.at(-1) === rows.at(-1) ? start : undefined;
}

function sequence(view: FilteredRun, summaries: Summaries, steps: number[]): string[] {
    const { run, columns } = view;
    const participant = (lane: number | undefined) => (view.column(lane) === undefined ? undefined : `p${lane ?? 0}`);
    const everyone = [...new Set([columns[0], columns.at(-1)])].map(participant).join(',');
    const lines = [
        'sequenceDiagram',
        ...columns.map((lane) => `participant p${lane} as ${escape(run.laneName(lane) ?? '')}`),
    ];
    const loop = loopStart(view, steps);
    for (const step of steps) {
        if (step === loop) lines.push('loop forever');
        // Mermaid's arrows are horizontal. A delivered message is drawn where it arrives, and any other where it is sent.
        const [arriving, leaving]: [string[], string[]] = [[], []];
        for (const { label, from, to, sent, received, lost } of run.messagesAt(step)) {
            const [sender, recipient] = [participant(from), participant(to)];
            if (!sender || !recipient) continue;
            if (received === step) arriving.push(`${sender}->>${recipient}: ${escape(label)}`);
            if (received !== undefined || sent !== step) continue;
            const loss = lost === undefined || lost === step ? 'lost' : `lost in step ${lost + 1}`;
            const [arrow, fate] = lost === undefined ? ['--)', 'not received'] : ['--x', loss];
            leaving.push(`${sender}${arrow}${recipient}: ${escape(label)} (${fate})`);
        }
        // The note of a hidden process lies on the lanes of others, so it needs its own name.
        const actor = participant(run.step(step).lane);
        const summary = { ...summaries.of(step), caption: run.sources.caption(run.step(step)) };
        if (actor) summary.process = undefined;
        const note = `Note over ${actor ?? everyone}: ${step + 1}. ${escape(headline(summary))}`;
        lines.push(...arriving, note, ...leaving);
        for (const { text, start } of run.faultsAt(step)) {
            if (text !== run.step(step).text)
                lines.push(`Note over ${everyone}: ${start === step ? '' : 'end of '}${escape(text)}`);
        }
    }
    if (loop !== undefined) lines.push('end');
    const cycle = run.cycleText();
    if (cycle) lines.push(`Note over ${everyone}: ${escape(cycle)}`);
    if (steps.includes(run.finalStep)) lines.push(`Note over ${everyone}: ${escape(run.outcome.summary)}`);
    return lines;
}

function flowchart(view: FilteredRun, summaries: Summaries, steps: number[]): string[] {
    const { run } = view;
    const lines = ['flowchart TD'];
    for (const [position, step] of steps.entries()) {
        const summary = summaries.of(step);
        const text = [`${step + 1}. ${headline(summary)}`, ...summary.effects.slice(0, 3)].map(escape).join('<br>');
        // A number and a full stop would start a Markdown list.
        lines.push(`s${step}["Step ${text}"]`);
        if (position > 0) lines.push(`s${steps[position - 1] ?? 0} --> s${step}`);
    }
    const [loop, last, cycle] = [loopStart(view, steps), steps.at(-1) ?? 0, run.cycleText()];
    if (loop !== undefined) lines.push(`s${last} -. forever .-> s${loop}`);
    if (cycle) lines.push(`s${last} -.- cycle(["${escape(cycle)}"])`);
    if (steps.includes(run.finalStep)) lines.push(`s${run.finalStep} --- outcome(["${escape(run.outcome.summary)}"])`);
    return lines;
}
