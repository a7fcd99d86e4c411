// The page: a header and a toolbar above the diagram and the selected step.

import { useMemo, useRef, useState } from 'preact/hooks';

import { Diagram } from '../diagram/Diagram';
import { ExportButtons } from '../export/ExportButtons';
import { Inspector } from '../inspector/Inspector';
import { Verdict } from '../inspector/Verdict';
import { LivePanel } from '../live/LivePanel';
import { useSession } from '../live/session';
import { FilteredRun } from '../run/filter';
import type { Run } from '../run/run';
import { search } from '../run/search';
import { Summaries } from '../run/summary';
import { Header } from './Header';
import { Help } from './Help';
import { useShortcuts, type Shortcut } from './keys';
import { useSelection } from './location';
import { navigation } from './navigation';
import { useTheme } from './theme';
import { Toolbar } from './Toolbar';

export function App({ initial }: { initial: Run }) {
    const [run, setRun] = useState(initial);
    const [selection, update] = useSelection();
    const { processes, variables, query } = selection;
    const { palette, isDark, toggle } = useTheme();
    const view = useMemo(() => new FilteredRun(run, { processes, variables }), [run, processes, variables]);
    const summaries = useMemo(() => new Summaries(view), [view]);
    const matches = useMemo(() => search(view, query), [view, query]);
    const step = Math.min(selection.step ?? run.finalStep, run.steps.length - 1);
    const select = (target: number) => update({ step: target });
    const session = useSession(run, (next) => {
        setRun(next);
        update({ step: undefined });
    });

    const searchBox = useRef<HTMLInputElement>(null);
    const help = useRef<HTMLDialogElement>(null);
    const showHelp = () => help.current?.showModal();
    const shortcuts: Shortcut[] = [
        ...navigation(view, step, matches, select),
        { keys: ['/'], description: 'Search', action: () => searchBox.current?.focus() },
        ...(session ? [{ keys: ['u'], description: 'Undo the last step', action: session.undo }] : []),
        { keys: ['t'], description: 'Switch the theme', action: toggle },
        { keys: ['?'], description: 'This list', action: showHelp },
    ];
    useShortcuts(shortcuts);

    const hasSteps = run.steps.length > 0;
    return (
        <>
            <Header run={run} select={select}>
                {hasSteps && <ExportButtons view={view} summaries={summaries} step={step} palette={palette} />}
                <button onClick={toggle}>{isDark ? 'Light theme' : 'Dark theme'}</button>
                {hasSteps && <button onClick={showHelp}>Keys</button>}
            </Header>
            {hasSteps && (
                <Toolbar
                    view={view}
                    step={step}
                    selection={selection}
                    matches={matches}
                    searchBox={searchBox}
                    update={update}
                />
            )}
            <main>
                {(hasSteps || session) && (
                    <div class="run">
                        {hasSteps && (
                            <Diagram
                                view={view}
                                summaries={summaries}
                                step={step}
                                matches={matches}
                                palette={palette}
                                select={select}
                            />
                        )}
                        {session && <LivePanel run={run} step={step} session={session} palette={palette} />}
                    </div>
                )}
                {hasSteps && <Inspector view={view} step={step} select={select} />}
                {!hasSteps && !session && (
                    <div class="details">
                        <Verdict run={run} />
                        <p class="muted">There are no steps to show.</p>
                    </div>
                )}
            </main>
            <Help dialog={help} shortcuts={shortcuts} />
        </>
    );
}
