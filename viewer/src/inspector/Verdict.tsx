// The reason for a run's outcome: the false conjunct of an invariant with its bound values, or other details.

import { useState } from 'preact/hooks';

import type { Formula, Span } from '../run/document';
import type { Run } from '../run/run';
import { contains, type Sources } from '../run/sources';
import { printable } from '../run/value';
import { Excerpt, type Marker, type Range } from './Excerpt';
import { highlight } from './highlight';
import { Section } from './Section';
import { Tree } from './Tree';

/** A longer summary is repeated here, because the header may cut it off. */
const MAX_HEADER_SUMMARY = 60;
/** A longer definition is folded to its start and its false part. */
const MAX_UNFOLDED_LINES = 6;

export function Verdict({ run }: { run: Run }) {
    const { sources, outcome } = run;
    const { summary, details = [], explanation = [] } = outcome;
    const cycle = run.cycleText();
    const path = explanation.flatMap(({ span }) => {
        const found = sources.span(span);
        return found ? [found] : [];
    });
    const culprit = path.at(-1);
    // The step's own source already shows a failed statement.
    const definition =
        outcome.span === run.step(run.finalStep).span ? culprit : (sources.span(outcome.span) ?? culprit);
    const isLong = summary.length > MAX_HEADER_SUMMARY;
    if (details.length + explanation.length === 0 && !cycle && !definition && !isLong) return null;
    // If the false part is in another operator, the definition shows the formula that leads to it.
    const inner = path.slice(path.length > 1 ? 1 : 0).findLast((span) => contains(definition, span));
    return (
        <div class={run.hasFailed ? 'explanation failed' : 'explanation'}>
            <Section heading="h2" title={run.hasFailed ? 'What went wrong' : 'Details'}>
                {isLong && (
                    <p>
                        <b>{summary}</b>
                    </p>
                )}
                {cycle && <p>{cycle}</p>}
                {definition && <Definition sources={sources} definition={definition} culprit={inner} />}
                {culprit && culprit !== inner && (
                    <Definition sources={sources} definition={culprit} culprit={culprit} />
                )}
                <Conjuncts path={explanation} />
                {details.map((text) => (
                    <pre>{printable(text)}</pre>
                ))}
            </Section>
        </div>
    );
}

/** Shows the lines of `definition` with its heading and comments, and marks `culprit` among them. */
function Definition({ sources, definition, culprit }: { sources: Sources; definition: Span; culprit?: Span }) {
    const [source, line, , last] = definition;
    let first = line;
    while (/^\s*\\\*|==\s*$/.test(sources.lines(source)[first - 2] ?? '')) first -= 1;

    const [, start, , end] = last - line >= MAX_UNFOLDED_LINES && culprit ? culprit : definition;
    const ranges: Range[] = [
        [first, line],
        [start, Math.min(end, start + MAX_UNFOLDED_LINES - 1)],
    ];
    const markers: Marker[] = culprit ? [{ span: culprit, kind: 'culprit' }] : [];
    return <Excerpt sources={sources} source={source} ranges={ranges} markers={markers} />;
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
