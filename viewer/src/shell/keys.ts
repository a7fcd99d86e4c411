// Keyboard shortcuts.

import { useLayoutEffect } from 'preact/hooks';

export interface Shortcut {
    /** Values of `KeyboardEvent.key`. */
    keys: string[];
    description: string;
    action: () => void;
}

const SCROLL_KEYS = /^(Arrow|Page|Home$|End$)/;

export function useShortcuts(shortcuts: Shortcut[]): void {
    useLayoutEffect(() => {
        const handle = (event: KeyboardEvent) => {
            const target = event.target instanceof Element ? event.target : document.body;
            if (event.ctrlKey || event.metaKey || event.altKey || target.closest('input:not([type=checkbox]), dialog'))
                return;
            // The other panes scroll with these keys.
            if (SCROLL_KEYS.test(event.key) && target.closest('.inspector, .live, .menu')) return;
            const shortcut = shortcuts.find(({ keys }) => keys.includes(event.key));
            if (!shortcut) return;
            event.preventDefault();
            shortcut.action();
        };
        addEventListener('keydown', handle);
        return () => removeEventListener('keydown', handle);
    });
}
