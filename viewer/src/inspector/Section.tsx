// A collapsible part of the inspector.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

interface Props {
    title: string;
    heading?: 'h2' | 'h3';
    isCollapsed?: boolean;
    children: ComponentChildren;
}

export function Section({ title, heading: Heading = 'h3', isCollapsed, children }: Props) {
    const [choice, choose] = useState<boolean>();
    const isOpen = choice ?? !isCollapsed;
    return (
        <section aria-label={title}>
            <Heading>
                <button class="disclosure" aria-expanded={isOpen} onClick={() => choose(!isOpen)}>
                    {title}
                </button>
            </Heading>
            {isOpen && children}
        </section>
    );
}
