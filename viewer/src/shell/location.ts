// The selected step, the filters and the search text, kept in the URL's fragment so that a link restores them.

import { useEffect, useState } from 'preact/hooks';

import type { Filter } from '../run/filter';

export interface Selection extends Filter {
    /** The selected step, or `undefined` for the step that shows the outcome. */
    step?: number;
    query: string;
}

function read(): Selection {
    const fields = new URLSearchParams(location.hash.slice(1));
    const step = Number(fields.get('step'));
    return {
        step: Number.isInteger(step) && step > 0 ? step - 1 : undefined,
        processes: fields.getAll('process'),
        variables: fields.getAll('variable'),
        query: fields.get('search') ?? '',
    };
}

function write({ step, processes, variables, query }: Selection): void {
    const fields = new URLSearchParams();
    if (step !== undefined) fields.set('step', String(step + 1));
    for (const name of processes) fields.append('process', name);
    for (const name of variables) fields.append('variable', name);
    if (query) fields.set('search', query);
    const url = new URL(location.href);
    url.hash = fields.toString();
    try {
        history.replaceState(null, '', url);
    } catch {
        // A sandboxed frame has no URL of its own to change.
    }
}

/** Browsers ignore a page that changes its URL too often, as it would while an arrow key is held. */
const WRITE_DELAY_MS = 100;

export function useSelection(): [Selection, (change: Partial<Selection>) => void] {
    const [selection, setSelection] = useState(read);
    useEffect(() => {
        const follow = () => setSelection(read());
        addEventListener('hashchange', follow);
        return () => removeEventListener('hashchange', follow);
    }, []);
    useEffect(() => {
        const fragment = location.hash;
        const timer = setTimeout(() => {
            if (location.hash === fragment) write(selection);
        }, WRITE_DELAY_MS);
        return () => clearTimeout(timer);
    }, [selection]);
    return [selection, (change) => setSelection((previous) => ({ ...previous, ...change }))];
}
