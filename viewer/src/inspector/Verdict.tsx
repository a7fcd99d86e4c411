// The reason for a run's outcome: the false conjunct of an invariant with its bound values, or other details.

import { useState } from 'preact/hooks';

import type { Formula, Span } from '../run/document';
import type { Run } from '../run/run';
import { contains } from '../run/sources';
import { printable } from '../run/value';
import { Excerpt, type Marker, type Range } from './Excerpt';
import { highlight } from './highlight';
import { Section } from './Section';
import { Tree } from './Tree';

/** A longer summary is repeated here, because the header may cut it off. */
const MAX_HEADER_SUMMARY = 60;
/** A longer definition is folded to its start and its false part. */
const MAX_UNFOLDED_LINES = 4;

export function Verdict({ run }: { run: Run }) {
    const { sources, outcome } = run;
    const { summary, details = [], explanation = [] } = outcome;
    const cycle = run.cycleText();
    const culprit = sources.span(explanation.findLast(({ span }) => span !== undefined)?.span);
    // The step's own source already shows a failed statement.
    const definition =
        outcome.span === run.step(run.finalStep).span ? culprit : (sources.span(outcome.span) ?? culprit);
    const isLong = summary.length > MAX_HEADER_SUMMARY;
    if (details.length + explanation.length === 0 && !cycle && !definition && !isLong) return null;
    const markers: Marker[] = culprit ? [{ span: culprit, kind: 'culprit' }] : [];
    let first = definition?.[1] ?? 0;
    while (definition && /^\s*\\\*|==\s*$/.test(sources.lines(definition[0])[first - 2] ?? '')) first -= 1;
    return (
        <div class={run.hasFailed ? 'explanation failed' : 'explanation'}>
            <Section heading="h2" title={run.hasFailed ? 'What went wrong' : 'Details'}>
                {isLong && (
                    <p>
                        <b>{summary}</b>
                    </p>
                )}
                {cycle && <p>{cycle}</p>}
                {definition && (
                    <Excerpt
                        sources={sources}
                        source={definition[0]}
                        ranges={rangesOf(first, definition, culprit)}
                        markers={markers}
                    />
                )}
                <Conjuncts path={explanation} />
                {details.map((text) => (
                    <pre>{printable(text)}</pre>
                ))}
            </Section>
        </div>
    );
}

/** Returns the lines to show of `definition`, whose heading and comments start at the line `first`. */
function rangesOf(first: number, definition: Span, culprit: Span | undefined): Range[] {
    const start = ([, line, , last]: Span): Range => [line, Math.min(last, line + MAX_UNFOLDED_LINES - 1)];
    const isFolded = definition[3] - definition[1] >= MAX_UNFOLDED_LINES;
    return [[first, definition[1]], start(isFolded && culprit && contains(definition, culprit) ? culprit : definition)];
}

/** Shows the innermost formula with the latest value of each name, and on request the whole path to it. */
function Conjuncts({ path }: { path: Formula[] }) {
    const [isExpanded, setExpanded] = useState(false);
    const innermost = path.at(-1);
    if (!innermost) return null;
    const latest = new Map(path.flatMap(({ bindings = [] }) => bindings));
    const shown: Formula[] = isExpanded ? path : [{ ...innermost, bindings: [...latest] }];
    return (
        <>
            <ol class="conjuncts" aria-label="From the invariant to its false part">
                {shown.map(({ text, holds, bindings = [] }) => (
                    <li>
                        <code>{highlight(text)}</code> <span class="truth">is {holds ? 'TRUE' : 'FALSE'}</span>
                        <ul class="tree">
                            {bindings.map(([name, value]) => (
                                <Tree name={`${name} =`} value={value} />
                            ))}
                        </ul>
                    </li>
                ))}
            </ol>
            {path.length > 1 && (
                <button class="link" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
                    {isExpanded ? 'Show only the false part' : 'Show how the invariant leads to this'}
                </button>
            )}
        </>
    );
}
