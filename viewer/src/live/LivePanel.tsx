// The controls of `mpcal-build explore`: the enabled steps, going back, and the evaluator.

import { useMemo } from 'preact/hooks';

import { StepText } from '../diagram/StepText';
import { Limited } from '../inspector/Limited';
import type { Run } from '../run/run';
import { summarize } from '../run/summary';
import type { Palette } from '../shell/theme';
import { Evaluator } from './Evaluator';
import type { Session } from './session';

export function LivePanel({
    run,
    step,
    session,
    palette,
}: {
    run: Run;
    step: number;
    session: Session;
    palette: Palette;
}) {
    const { choices = [], moreChoices, diagnostics, notice } = session.live;
    const cursor = useMemo(() => run.cursor(), [run]);
    const last = run.steps.length - 1;
    const choice = (position: number) => {
        const next = choices[position] ?? {};
        const summary = cursor.preview(last, next.changes ?? [], (edits) => summarize(run, next, edits));
        if (last < 0) summary.name = `Initial state ${position + 1}`;
        summary.caption ??= next.branches?.map(({ text }) => text).join('; ');
        // By the second click of a double click, another step may have taken this one's place.
        const take = ({ detail: clickCount }: MouseEvent) => {
            if (clickCount <= 1) session.take(position);
        };
        return (
            <li>
                <button aria-disabled={session.isBusy} onClick={take}>
                    <StepText summary={summary} colour={palette.series(next.lane ?? next.label)} />
                </button>
            </li>
        );
    };
    return (
        <section class="live" aria-label="Explore">
            <div class="controls">
                <h2>{last < 0 ? 'Pick an initial state' : `Pick step ${last + 2}`}</h2>
                <span role="status" aria-label="Progress">
                    {session.isBusy && <span class="working">Computing the next steps…</span>}
                </span>
                {step < last && <button onClick={() => session.back(step)}>Go back to step {step + 1}</button>}
                <button disabled={last < 0} onClick={session.undo}>
                    Undo
                </button>
            </div>
            <div role="alert">
                {session.problem && <p class="problem">{session.problem}</p>}
                {diagnostics && <pre class="problem">{diagnostics}</pre>}
                {notice && <p class="muted">{notice}</p>}
            </div>
            <ul class="choices" aria-label="Enabled steps">
                <Limited count={choices.length} item={choice} />
            </ul>
            {choices.length === 0 && <p class="muted">No step is enabled.</p>}
            {!!moreChoices && <p class="muted">{moreChoices.toLocaleString('en')} more are enabled, but not listed.</p>}
            {last >= 0 && <Evaluator session={session} step={step} />}
        </section>
    );
}
