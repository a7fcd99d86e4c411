// Everything about the selected step. Its source has a pane of its own, so that it is always in view.

import { useMemo } from 'preact/hooks';

import type { Edit, Marks } from '../run/cursor';
import type { FilteredRun } from '../run/filter';
import type { Run } from '../run/run';
import { byRelevance } from '../run/summary';
import { format, printable } from '../run/value';
import { Limited } from './Limited';
import { Section } from './Section';
import { Source } from './Source';
import { State } from './State';
import { Traffic } from './Traffic';
import { Tree } from './Tree';
import { Verdict } from './Verdict';

const KINDS = new Map([
    ['failed', 'This step fails.'],
    ['rejected', 'The model cannot take this recorded step.'],
    ['unchecked', 'This step was recorded after the mismatch, and was not checked.'],
]);

export function Inspector({
    view,
    step: index,
    select,
}: {
    view: FilteredRun;
    step: number;
    select: (step: number) => void;
}) {
    const { run } = view;
    const cursor = useMemo(() => run.cursor(), [run]);
    const edits = byRelevance(run, cursor.edits(index)).filter(({ variable }) => view.showsVariable(variable));
    const step = run.step(index);
    const { accesses = [], kind = '' } = step;
    const caption = run.sources.caption(step);
    const text = step.label === undefined && !step.text?.includes('\n') ? undefined : step.text;
    const faults = run.faults.filter(({ start, end = Infinity }) => start <= index && index <= end);
    const hasSource = !!run.sources.body(step) || step.span !== undefined || !!step.branches?.length;
    const access = (position: number) => {
        const [verb, target, value] = accesses[position] ?? [];
        return <Tree name={`${verb ?? ''} ${target ?? ''}`} value={value} />;
    };
    return (
        <aside class="inspector" aria-label="Selected step">
            <div class="details" tabIndex={0}>
                {index === run.finalStep && <Verdict run={run} />}
                <h2>
                    Step {index + 1}: {run.laneName(step.lane)} <code>{printable(run.stepName(step))}</code>
                </h2>
                {caption && <p class="caption">{caption}.</p>}
                {!view.showsStep(index) && <p class="muted">The filters hide this step in the diagram.</p>}
                {KINDS.has(kind) && <p class={kind === 'unchecked' ? 'muted' : 'problem'}>{KINDS.get(kind)}</p>}
                {text && <pre class="reason">{printable(text)}</pre>}
                {faults.slice(-10).map((fault) => (
                    <p class="fault">
                        {printable(fault.text)}
                        {fault.start < index && ` (since step ${fault.start + 1})`}
                    </p>
                ))}
                {run.messagesAt(index).length > 0 && (
                    <Section title="Messages">
                        <Traffic run={run} step={index} select={select} />
                    </Section>
                )}
                {edits.length > 0 && (
                    <Section title="Changes">
                        <ul class="tree">
                            <Limited
                                count={edits.length}
                                item={(position) => edits[position] && <Change run={run} edit={edits[position]} />}
                                batch={12}
                            />
                        </ul>
                    </Section>
                )}
                {accesses.length > 0 && (
                    <Section title="Reads and writes" isCollapsed={edits.length > 0}>
                        <ul class="tree">
                            <Limited count={accesses.length} item={access} />
                        </ul>
                    </Section>
                )}
                {run.variables.length > 0 && (
                    <Section title="State">
                        <State view={view} cursor={cursor} actor={step.lane} />
                    </Section>
                )}
            </div>
            {hasSource && (
                <Section title="Source">
                    <Source run={run} index={index} />
                </Section>
            )}
        </aside>
    );
}

function Change({ run, edit: { variable, path, action, before, after } }: { run: Run; edit: Edit }) {
    const name = (run.variables[variable]?.name ?? '') + path;
    if (action === 'remove') {
        return (
            <li class="remove">
                <div class="line">
                    <span class="name">{name} −</span> <del>{format(before ?? '', 160)}</del>
                </div>
            </li>
        );
    }
    const marks: Marks = { action, before, children: new Map(), removed: [] };
    return <Tree name={action === 'insert' ? `${name} +` : name} value={after} marks={marks} />;
}
