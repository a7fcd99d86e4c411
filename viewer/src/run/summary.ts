// The two lines of text that describe a step in the diagram, in its exports and in the list of enabled steps.

import type { Cursor, Edit } from './cursor';
import type { Step } from './document';
import type { FilteredRun } from './filter';
import type { Run } from './run';
import { format, printable, shorten } from './value';

export interface Summary {
    process?: string;
    name: string;
    caption?: string;
    /** Words that set the step apart, such as `rejected` or `crash`. */
    tags: string[];
    /** The step's changes, or the reason for which it has none. */
    effects: string[];
    /** The number of further changes. */
    omitted: number;
}

const MAX_EFFECTS = 12;
const MAX_VALUE_LENGTH = 48;

/** Describes an edit, as in `term[2]: 0 → 1`. */
export function editText(run: Run, { variable, path, action, before, after }: Edit, limit = MAX_VALUE_LENGTH): string {
    const name = (run.variables[variable]?.name ?? '') + path;
    const [old, current] = [before, after].map((value) => (value === undefined ? undefined : format(value, limit)));
    if (action === 'insert') return `${name} + ${current ?? ''}`;
    if (action === 'remove') return `${name} − ${old ?? ''}`;
    return old === undefined ? `${name} = ${current ?? ''}` : `${name}: ${old} → ${current ?? ''}`;
}

/**
 * Sorts edits so that those that say most in the least space come first: scalars, then collections, then channels.
 * A process's own variables come before global ones.
 */
export function byRelevance(run: Run, edits: Edit[]): Edit[] {
    const rank = ({ variable, path, action, after }: Edit) => {
        const name = run.variables[variable]?.name ?? '';
        if (run.channels.has(name)) return 5;
        if (name === 'pc') return 4;
        if (action !== 'replace' || typeof after === 'object') return 3;
        if (typeof after === 'string') return 0;
        if (path.includes('.')) return 2;
        return run.variables[variable]?.lane === undefined ? 1.5 : 1;
    };
    return edits.toSorted((a, b) => rank(a) - rank(b));
}

export function summarize(run: Run, step: Step, edits: Edit[]): Summary {
    const shown = byRelevance(run, edits).slice(0, MAX_EFFECTS);
    const effects = shown.map((edit) => editText(run, edit));
    const text = step.label === undefined ? step.text?.split('\n').slice(1).join(' ') : step.text;
    if (text) effects.unshift(printable(shorten(text, 300)));
    if (effects.length === 0) {
        for (const [kind, target, value] of step.accesses?.slice(0, MAX_EFFECTS) ?? []) {
            effects.push(`${kind} ${target}: ${format(value, MAX_VALUE_LENGTH)}`);
        }
    }
    const tags = step.kind && ['failed', 'rejected', 'unchecked'].includes(step.kind) ? [step.kind] : [];
    const name = printable(shorten(run.stepName(step), 300));
    // A long comment often starts with a name and a colon.
    const caption = run.sources.caption(step)?.replace(/^(.{8,40}?)[:,] .{20,}/, '$1');
    return { process: run.laneName(step.lane), name, caption, tags, effects, omitted: edits.length - shown.length };
}

/** The summaries of a run's steps, computed when they are first shown. */
export class Summaries {
    private readonly cache = new Map<number, Summary>();
    private readonly cursor: Cursor;

    constructor(private readonly view: FilteredRun) {
        this.cursor = view.run.cursor();
    }

    of(index: number): Summary {
        const cached = this.cache.get(index);
        if (cached) return cached;
        const { run } = this.view;
        const edits = this.cursor.edits(index).filter(({ variable }) => this.view.showsVariable(variable));
        // The arrows already show the changes to channels.
        const hasArrows = !this.view.filtersVariables && run.messagesAt(index).length > 0;
        const own = edits.filter(
            ({ variable }) => !hasArrows || !run.channels.has(run.variables[variable]?.name ?? ''),
        );
        const summary = summarize(run, run.step(index), own.length > 0 ? own : edits);
        summary.caption = receipt(run, index) ?? summary.caption;
        for (const { kind, start } of run.faultsAt(index)) {
            const tag = kind === 'other' ? 'fault' : kind;
            if (start === index && !summary.tags.includes(tag)) summary.tags.push(tag);
        }
        if (index === run.finalStep && ['invariant', 'property', 'deadlock'].includes(run.outcome.kind)) {
            summary.tags.push(run.outcome.kind === 'deadlock' ? 'deadlock' : 'violation');
        }
        this.cache.set(index, summary);
        return summary;
    }
}

/** Names the message that a step receives. That tells the steps of one label apart better than a comment does. */
function receipt(run: Run, step: number): string | undefined {
    const [first, ...others] = run.messagesAt(step).filter(({ received }) => received === step);
    if (!first) return undefined;
    const kind = /^[\w-]+(?= \w+=)/.exec(first.label)?.[0] ?? printable(shorten(first.label, 24));
    const sender = run.laneName(first.from);
    return `receives ${kind}${sender ? ` from ${sender}` : ''}${others.length > 0 ? ` and ${others.length} more` : ''}`;
}

/** Returns the second line of a summary: as many whole effects as fit into `room` characters, and at least one. */
export function fitEffects({ effects, omitted }: Summary, room: number): string {
    const line = (count: number) => {
        const rest = effects.length - count + omitted;
        return effects.slice(0, count).join(', ') + (rest > 0 ? `, ${rest} more` : '');
    };
    let count = effects.length;
    while (count > 1 && line(count).length > room) count -= 1;
    return line(count);
}

/** Returns the first line of a summary as plain text. */
export function headline({ process, name, caption, tags }: Summary): string {
    return [process, name + (caption ? `: ${caption}` : ''), ...tags.map((tag) => `(${tag})`)]
        .filter(Boolean)
        .join(' ');
}
