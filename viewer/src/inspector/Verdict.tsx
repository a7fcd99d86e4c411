// The reason for a run's outcome: the false conjunct of an invariant with its bound values, or other details.

import type { Run } from '../run/run';
import { printable } from '../run/value';
import { Excerpt, type Marker } from './Excerpt';
import { highlight } from './highlight';
import { Section } from './Section';
import { Tree } from './Tree';

export function Verdict({ run }: { run: Run }) {
    const { sources, outcome } = run;
    const { details = [], explanation = [] } = outcome;
    const cycle = run.cycleText();
    const culprit = sources.span(explanation.findLast(({ span }) => span !== undefined)?.span);
    // The step's own source already shows a failed statement.
    const definition =
        outcome.span === run.step(run.finalStep).span ? culprit : (sources.span(outcome.span) ?? culprit);
    if (details.length + explanation.length === 0 && !cycle && !definition) return null;
    const markers: Marker[] = culprit ? [{ span: culprit, kind: 'culprit' }] : [];
    let first = definition?.[1] ?? 0;
    while (definition && /^\s*\\\*|==\s*$/.test(sources.lines(definition[0])[first - 2] ?? '')) first -= 1;
    return (
        <div class={run.hasFailed ? 'explanation failed' : 'explanation'}>
            <Section heading="h2" title={run.hasFailed ? 'What went wrong' : 'Details'}>
                <p>
                    <b>{outcome.summary}</b>
                </p>
                {cycle && <p>{cycle}</p>}
                {definition && (
                    <Excerpt
                        sources={sources}
                        source={definition[0]}
                        ranges={[[first, definition[3]]]}
                        markers={markers}
                    />
                )}
                {explanation.length > 0 && (
                    <ol class="conjuncts" aria-label="From the invariant to its false part">
                        {explanation.map(({ text, holds, bindings = [] }) => (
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
                )}
                {details.map((text) => (
                    <pre>{printable(text)}</pre>
                ))}
            </Section>
        </div>
    );
}
