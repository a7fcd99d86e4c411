// Full-text search over the steps of a run.

import type { FilteredRun } from './filter';
import type { Run } from './run';
import { format } from './value';

const indices = new WeakMap<Run, string[]>();

/** Returns the searchable text of each step. Of a change, only the new or the removed value counts. */
function buildIndex(run: Run): string[] {
    const cursor = run.cursor();
    return run.steps.map((step, index) => {
        const parts = [run.laneName(step.lane), run.stepName(step), step.kind, step.text, run.sources.caption(step)];
        for (const { text } of step.branches ?? []) parts.push(text);
        for (const { variable, path, before, after } of cursor.edits(index)) {
            parts.push(`${run.variables[variable]?.name ?? ''}${path}:`, format(after ?? before ?? ''));
        }
        for (const [, target, value] of step.accesses ?? []) parts.push(target, format(value));
        for (const { label, value, lost } of run.messagesAt(index)) {
            parts.push(label, value === undefined ? '' : format(value), lost === index ? 'lost' : '');
        }
        for (const { kind, text } of run.faultsAt(index)) parts.push(kind, text);
        return parts.join(' ').toLowerCase();
    });
}

/** Returns the visible steps that contain every word of `query`, ignoring case. */
export function search(view: FilteredRun, query: string): number[] {
    const words = query.toLowerCase().split(/\s+/).filter(Boolean);
    if (words.length === 0) return [];
    const index = indices.get(view.run) ?? buildIndex(view.run);
    indices.set(view.run, index);
    return view.rows.filter((step) => words.every((word) => index[step]?.includes(word)));
}

/** Returns the match after `step`, or before it if `direction` is negative. The search wraps around. */
export function nextMatch(matches: number[], step: number, direction: number): number | undefined {
    if (direction > 0) return matches.find((match) => match > step) ?? matches[0];
    return matches.findLast((match) => match < step) ?? matches.at(-1);
}
