// A menu of names, of which the reader picks the ones to show.

import { useEffect, useRef } from 'preact/hooks';

interface Props {
    title: string;
    hint: string;
    names: string[];
    chosen: string[];
    choose: (names: string[]) => void;
}

export function FilterMenu({ title, hint, names, chosen, choose }: Props) {
    const menu = useRef<HTMLDetailsElement>(null);
    useEffect(() => {
        const closeIfOutside = ({ target }: Event) => {
            if (menu.current && !menu.current.contains(target as Node)) menu.current.open = false;
        };
        addEventListener('pointerdown', closeIfOutside);
        return () => removeEventListener('pointerdown', closeIfOutside);
    }, []);
    const closeOnEscape = ({ key }: KeyboardEvent) => {
        if (key !== 'Escape' || !menu.current) return;
        menu.current.open = false;
        menu.current.querySelector('summary')?.focus();
    };
    const toggle = (name: string) =>
        choose(chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name]);
    if (names.length === 0) return null;
    return (
        <details class="menu" ref={menu} onKeyDown={closeOnEscape}>
            <summary class={chosen.length > 0 ? 'active' : ''}>
                {title}: {chosen.length > 0 ? `${chosen.length} of ${names.length}` : 'all'}
            </summary>
            <div role="group" aria-label={title}>
                <p class="muted">{hint}</p>
                {names.map((name) => (
                    <label>
                        <input type="checkbox" checked={chosen.includes(name)} onChange={() => toggle(name)} /> {name}
                    </label>
                ))}
            </div>
        </details>
    );
}
