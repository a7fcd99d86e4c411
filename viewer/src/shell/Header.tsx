// The run's title, outcome and facts.

import type { ComponentChildren } from 'preact';

import type { Run } from '../run/run';

export function Header({
    run,
    select,
    children,
}: {
    run: Run;
    select: (step: number) => void;
    children: ComponentChildren;
}) {
    const { title, origin, facts = [] } = run.document;
    const { summary, kind } = run.outcome;
    return (
        <header class={run.hasFailed ? 'failed' : kind}>
            <div class="verdict">
                <h1 title={summary}>
                    <span class="title">{title}:</span> {summary}
                </h1>
                {run.hasFailed && run.steps.length > 0 && (
                    <button class="link" onClick={() => select(run.finalStep)}>
                        at step {run.finalStep + 1}
                    </button>
                )}
                <dl class="facts">
                    {[['from', origin], ...facts].map(([name, value]) => (
                        <div>
                            <dt>{name}</dt> <dd>{value}</dd>
                        </div>
                    ))}
                </dl>
            </div>
            <div class="actions">{children}</div>
        </header>
    );
}
