// The controls that select a step, search and filter.

import type { Ref } from 'preact';
import { useMemo } from 'preact/hooks';

import type { FilteredRun } from '../run/filter';
import { nextMatch } from '../run/search';
import { FilterMenu } from './FilterMenu';
import type { Selection } from './location';

interface Props {
    view: FilteredRun;
    step: number;
    selection: Selection;
    matches: number[];
    searchBox: Ref<HTMLInputElement>;
    update: (change: Partial<Selection>) => void;
}

export function Toolbar({ view, step, selection, matches, searchBox, update }: Props) {
    const { run } = view;
    const variables = useMemo(() => [...new Set(run.variables.map(({ name }) => name))].sort(), [run]);
    const isFiltered = selection.processes.length + selection.variables.length > 0;
    const position = matches.indexOf(step) + 1;
    const count = `${matches.length.toLocaleString('en')} ${matches.length === 1 ? 'match' : 'matches'}`;
    const searchKey = (event: KeyboardEvent) => {
        if (event.key === 'Enter') update({ step: nextMatch(matches, step, event.shiftKey ? -1 : 1) ?? step });
        if (event.key === 'Enter' || event.key === 'Escape') event.preventDefault();
        if (event.key === 'Escape') document.getElementById('steps')?.focus();
    };
    const goTo = (number: number) => {
        if (Number.isInteger(number)) update({ step: Math.max(1, Math.min(run.steps.length, number)) - 1 });
    };
    return (
        <nav class="toolbar" aria-label="Steps and filters">
            <button aria-label="Previous step" onClick={() => update({ step: view.move(step, -1) })}>
                ↑
            </button>
            <button aria-label="Next step" onClick={() => update({ step: view.move(step, 1) })}>
                ↓
            </button>
            <label>
                Step{' '}
                <input
                    type="number"
                    min={1}
                    max={run.steps.length}
                    key={run.steps.length}
                    value={step + 1}
                    onChange={({ currentTarget }) => goTo(currentTarget.valueAsNumber)}
                />{' '}
                of {run.steps.length.toLocaleString('en')}
            </label>
            <FilterMenu
                title="Processes"
                hint="Show only the steps of:"
                names={run.lanes.map(({ name }) => name)}
                chosen={selection.processes}
                choose={(processes) => update({ processes })}
            />
            <FilterMenu
                title="Variables"
                hint="Show only the steps that change:"
                names={variables}
                chosen={selection.variables}
                choose={(names) => update({ variables: names })}
            />
            {isFiltered && (
                <button onClick={() => update({ processes: [], variables: [] })}>
                    Clear filters ({(run.steps.length - view.rows.length).toLocaleString('en')} hidden)
                </button>
            )}
            <input
                type="search"
                ref={searchBox}
                aria-label="Search"
                placeholder="Search labels, values and messages"
                value={selection.query}
                onInput={({ currentTarget }) => update({ query: currentTarget.value })}
                onKeyDown={searchKey}
            />
            <output aria-label="Matches" class="muted">
                {selection.query.trim() && (position > 0 ? `${position.toLocaleString('en')} of ${count}` : count)}
            </output>
        </nav>
    );
}
