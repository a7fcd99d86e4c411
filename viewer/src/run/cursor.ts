// The state at any step of a run.
//
// A cursor owns one mutable state and an undo log. Moving it costs time in proportion to the changes that it passes,
// whatever the size of the state, so a run whose log grows with every step is still replayed in linear time.

import type { Change, Pair, Step, Value, Variable } from './document';
import { child, clone, isFunction, isSet, items, keySelector, selector } from './value';

/** A change in the reader's terms. `before` is absent for an insertion, and `after` for a removal. */
export interface Edit {
    variable: number;
    /** The part of the variable, such as `[2].term`. */
    path: string;
    action: 'replace' | 'insert' | 'remove';
    before?: Value;
    after?: Value;
}

/** The parts of a value that one step changed, by their positions after the step. */
export interface Marks {
    children: Map<number, Marks>;
    action?: 'replace' | 'insert';
    before?: Value;
    /** The items that the step removed from this collection. */
    removed: Value[];
}

interface Undo {
    array: (Value | undefined)[];
    at: number;
    inserted: number;
    removed: (Value | undefined)[];
}

export class Cursor {
    /** The value of each variable, which changes in place when the cursor moves. */
    readonly state: (Value | undefined)[];
    private readonly log: Undo[] = [];
    /** The length of the log before each applied step. */
    private readonly starts: number[] = [];

    constructor(
        variables: Variable[],
        private readonly steps: Step[],
    ) {
        this.state = variables.map(({ initial }) => (initial === undefined ? undefined : clone(initial)));
    }

    /** Moves to the state after `step`. */
    seek(step: number): void {
        if (this.starts.length > step + 1) {
            this.undo(this.starts[step + 1] ?? 0);
            this.starts.length = step + 1;
        }
        while (this.starts.length <= step) {
            const changes = this.steps[this.starts.length]?.changes ?? [];
            this.starts.push(this.log.length);
            for (const change of changes) this.apply(change);
        }
    }

    /** Moves to the state after `step`, and returns that step's edits. They are valid until the cursor moves again. */
    edits(step: number): Edit[] {
        this.seek(step - 1);
        this.starts.push(this.log.length);
        return this.applyAll(this.steps[step]?.changes ?? []);
    }

    /** Passes `read` the edits that `changes` would make after `step`. */
    preview<T>(step: number, changes: Change[], read: (edits: Edit[]) => T): T {
        this.seek(step);
        const length = this.log.length;
        const result = read(this.applyAll(changes));
        this.undo(length);
        return result;
    }

    /** Returns the marks of the step at which the cursor is. The children of the result are the variables. */
    marks(): Marks {
        const unmarked = (): Marks => ({ children: new Map(), removed: [] });
        const root = unmarked();
        const start = this.starts.at(-1) ?? 0;
        for (const [index, change] of (this.steps[this.starts.length - 1]?.changes ?? []).entries()) {
            let marks = root;
            for (const position of [change[0], ...change[1]]) {
                const next = marks.children.get(position) ?? unmarked();
                marks.children.set(position, next);
                marks = next;
            }
            const removed = this.log[start + index]?.removed ?? [];
            if (change.length === 3) {
                if (!marks.action) Object.assign(marks, { action: 'replace', before: removed[0] });
                continue;
            }
            const [, , at, remove, insert] = change;
            const kept = [...marks.children].filter(([position]) => position < at || position >= at + remove);
            const shift = insert.length - remove;
            marks.children = new Map(
                kept.map(([position, part]) => [position < at ? position : position + shift, part]),
            );
            for (const offset of insert.keys()) marks.children.set(at + offset, { ...unmarked(), action: 'insert' });
            for (const item of removed) if (item !== undefined) marks.removed.push(item);
        }
        return root;
    }

    private applyAll(changes: Change[]): Edit[] {
        return changes.flatMap((change): Edit[] => {
            const variable = change[0];
            let value = this.state[variable];
            let path = '';
            for (const position of change[1]) {
                path += selector(value, position);
                value = child(value, position);
            }
            const removed = this.apply(change) as Value[];
            if (change.length === 3) return [{ variable, path, action: 'replace', before: value, after: change[2] }];
            const part = (item: Value, offset: number): [string, Value] => {
                if (isFunction(value)) return [path + keySelector((item as Pair)[0]), (item as Pair)[1]];
                return [isSet(value) ? path : `${path}[${change[2] + offset + 1}]`, item];
            };
            return [
                ...removed.map(part).map(([path, before]): Edit => ({ variable, path, action: 'remove', before })),
                ...change[4].map(part).map(([path, after]): Edit => ({ variable, path, action: 'insert', after })),
            ];
        });
    }

    /** Applies a change, and returns the values that it displaced. */
    private apply(change: Change): (Value | undefined)[] {
        // `array[at]` is the part that the path selects.
        let array = this.state;
        let at = change[0];
        for (const position of change[1]) {
            const value = array[at];
            [array, at] = isFunction(value) ? [value.map[position] ?? [], 1] : [items(value) ?? [], position];
        }
        const undo =
            change.length === 3
                ? splice(array, at, 1, [clone(change[2])])
                : splice(items(array[at]) ?? [], change[2], change[3], change[4].map(clone));
        this.log.push(undo);
        return undo.removed;
    }

    private undo(length: number): void {
        for (const { array, at, inserted, removed } of this.log.splice(length).reverse())
            splice(array, at, inserted, removed);
    }
}

/** The largest number of arguments that is safe to spread into one call. */
const MAX_ARGUMENTS = 10_000;

function splice(array: Undo['array'], at: number, remove: number, insert: Undo['array']): Undo {
    const removed = array.splice(at, remove, ...insert.slice(0, MAX_ARGUMENTS));
    for (let done = MAX_ARGUMENTS; done < insert.length; done += MAX_ARGUMENTS) {
        array.splice(at + done, 0, ...insert.slice(done, done + MAX_ARGUMENTS));
    }
    return { array, at, inserted: insert.length, removed };
}
