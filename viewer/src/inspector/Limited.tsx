// A list that renders its items in batches, so that a huge collection cannot freeze the page.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

interface Props {
    count: number;
    item: (position: number) => ComponentChildren;
    batch?: number;
    /** Positions to show even if they are beyond the batch. */
    pinned?: Iterable<number>;
}

export function Limited({ count, item, batch = 50, pinned = [] }: Props) {
    const [limit, setLimit] = useState(batch);
    const positions = Array.from({ length: Math.min(count, limit) }, (_, position) => position);
    const extra = [...pinned]
        .filter((position) => position >= limit && position < count)
        .sort((a, b) => a - b)
        .slice(0, batch);
    const hidden = count - positions.length - extra.length;
    return (
        <>
            {positions.map(item)}
            {hidden > 0 && (
                <li>
                    <button class="link" onClick={() => setLimit(limit * 3)}>
                        {hidden.toLocaleString('en')} more…
                    </button>
                </li>
            )}
            {extra.map(item)}
        </>
    );
}
