// The light and dark themes. The style sheet defines their colours, and the diagram reads them from there.

import { useEffect, useMemo, useState } from 'preact/hooks';

/** Colours as literal values, so that an exported picture needs no style sheet. */
export interface Palette {
    background: string;
    text: string;
    muted: string;
    rule: string;
    accent: string;
    danger: string;
    warning: string;
    cycle: string;
    /** Returns the colour of a lane, or of an action in a timeline. */
    series: (index: number | undefined) => string;
}

const SERIES_COUNT = 8;
const darkScheme = matchMedia('(prefers-color-scheme: dark)');

/** Returns `true` if the editor that shows the page, or else the system, has a dark theme. */
function prefersDark(): boolean {
    const editorTheme = document.body.dataset.vscodeThemeKind;
    return editorTheme ? !editorTheme.endsWith('light') : darkScheme.matches;
}

function applyTheme(isDark: boolean): Palette {
    document.documentElement.dataset.theme = isDark ? 'dark' : 'light';
    const style = getComputedStyle(document.documentElement);
    const colour = (name: string) => style.getPropertyValue(`--${name}`).trim();
    const series = Array.from({ length: SERIES_COUNT }, (_, index) => colour(`series-${index}`));
    const muted = colour('muted');
    return {
        background: colour('background'),
        text: colour('text'),
        muted,
        rule: colour('rule'),
        accent: colour('accent'),
        danger: colour('danger'),
        warning: colour('warning'),
        cycle: colour('cycle'),
        series: (index) => (index === undefined ? muted : (series[index % SERIES_COUNT] ?? muted)),
    };
}

/** Follows the preferred theme until the reader switches it. */
export function useTheme(): { palette: Palette; isDark: boolean; toggle: () => void } {
    const [isDark, setDark] = useState(prefersDark);
    useEffect(() => {
        const follow = () => setDark(prefersDark());
        const observer = new MutationObserver(follow);
        observer.observe(document.body, { attributeFilter: ['data-vscode-theme-kind'] });
        darkScheme.addEventListener('change', follow);
        return () => {
            observer.disconnect();
            darkScheme.removeEventListener('change', follow);
        };
    }, []);
    return { palette: useMemo(() => applyTheme(isDark), [isDark]), isDark, toggle: () => setDark(!isDark) };
}
