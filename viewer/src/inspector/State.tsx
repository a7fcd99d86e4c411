// The state after a step: the variables of the process that took it, the global variables, and the other processes.

import { useMemo, useState } from 'preact/hooks';
import type { ComponentChildren } from 'preact';

import type { Cursor } from '../run/cursor';
import type { FilteredRun } from '../run/filter';
import { Limited } from './Limited';
import { Tree } from './Tree';

export function State({ view, cursor, actor }: { view: FilteredRun; cursor: Cursor; actor?: number }) {
    const { run } = view;
    const groups = useMemo(() => {
        const byLane = new Map<number | undefined, number[]>([undefined, ...view.lanes].map((lane) => [lane, []]));
        for (const [variable, { lane }] of run.variables.entries()) {
            if (view.showsVariable(variable)) byLane.get(lane)?.push(variable);
        }
        const all = [...byLane].filter(([, variables]) => variables.length > 0);
        return all.sort(([a], [b]) => Number(b === actor) - Number(a === actor));
    }, [run, view, actor]);
    const marks = cursor.marks().children;
    const tree = (variable: number) => (
        <Tree
            key={variable}
            name={run.variables[variable]?.name ?? ''}
            value={cursor.state[variable]}
            marks={marks.get(variable)}
        />
    );
    const group = (position: number) => {
        const [lane, variables = []] = groups[position] ?? [];
        if (run.lanes.length === 0) return variables.map(tree);
        const isOpen = lane === undefined || variables.length <= 6 || variables.some((variable) => marks.has(variable));
        return (
            <Group key={lane ?? -1} name={run.laneName(lane) ?? 'Global variables'} isOpen={isOpen}>
                {variables.map(tree)}
            </Group>
        );
    };
    const changed = groups.flatMap(([, variables], position) =>
        variables.some((variable) => marks.has(variable)) ? [position] : [],
    );
    return (
        <ul class="tree">
            <Limited count={groups.length} item={group} pinned={changed} />
        </ul>
    );
}

function Group({ name, isOpen, children }: { name: string; isOpen: boolean; children: ComponentChildren }) {
    const [choice, choose] = useState<boolean>();
    const isExpanded = choice ?? isOpen;
    return (
        <li>
            <button class="disclosure line group" aria-expanded={isExpanded} onClick={() => choose(!isExpanded)}>
                {name}
            </button>
            {isExpanded && <ul>{children}</ul>}
        </li>
    );
}
