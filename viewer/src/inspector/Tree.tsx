// A value as a collapsible tree, in which the parts that a step changed are open and highlighted.

import { useState } from 'preact/hooks';

import type { Marks } from '../run/cursor';
import type { Pair, Value } from '../run/document';
import { child, format, isFunction, isSet, items, keySelector, selector } from '../run/value';
import { Limited } from './Limited';

/** A value whose text is at most this long needs no tree. */
const INLINE_LENGTH = 44;
const PREVIEW_LENGTH = 160;

interface Props {
    name: string;
    value: Value | undefined;
    marks?: Marks;
    isOpen?: boolean;
}

export function Tree({ name, value, marks, isOpen }: Props) {
    const [choice, choose] = useState<boolean>();
    const text = value === undefined ? 'unknown' : format(value, PREVIEW_LENGTH);
    const count = items(value)?.length;
    const hasChangedParts = !!marks && marks.children.size + marks.removed.length > 0;
    const canOpen =
        hasChangedParts || (count === undefined ? text.length >= PREVIEW_LENGTH : text.length > INLINE_LENGTH);
    const isExpanded = canOpen && (choice ?? (hasChangedParts || !!isOpen));
    const Value = marks?.action ? 'ins' : 'span';
    const line = (
        <>
            {name && <span class="name">{name}</span>}{' '}
            {marks?.before !== undefined && (
                <>
                    <del>{format(marks.before, INLINE_LENGTH)}</del> →{' '}
                </>
            )}
            {isExpanded ? <span class="muted">{shape(value)}</span> : <Value class="value">{text}</Value>}
        </>
    );
    return (
        <li class={marks ? (marks.action ?? 'modified') : undefined}>
            {canOpen ? (
                <button class="disclosure line" aria-expanded={isExpanded} onClick={() => choose(!isExpanded)}>
                    {line}
                </button>
            ) : (
                <div class="line">{line}</div>
            )}
            {isExpanded &&
                value !== undefined &&
                (count === undefined ? <pre>{format(value)}</pre> : <Parts value={value} marks={marks} />)}
        </li>
    );
}

function Parts({ value, marks }: { value: Value; marks?: Marks }) {
    const part = (position: number) => {
        const name = isSet(value) ? '' : selector(value, position).replace(/^\./, '');
        return (
            <Tree
                key={name || position}
                name={name}
                value={child(value, position)}
                marks={marks?.children.get(position)}
            />
        );
    };
    const removed = (position: number) => {
        const item = marks?.removed[position] ?? '';
        const [key, old] = isFunction(value) ? (item as Pair) : [undefined, item];
        return (
            <li class="remove">
                <div class="line">
                    {key !== undefined && <span class="name">{keySelector(key).replace(/^\./, '')}</span>} −{' '}
                    <del>{format(old, PREVIEW_LENGTH)}</del>
                </div>
            </li>
        );
    };
    return (
        <ul>
            <Limited count={marks?.removed.length ?? 0} item={removed} />
            <Limited count={items(value)?.length ?? 0} item={part} pinned={marks?.children.keys()} />
        </ul>
    );
}

function shape(value: Value | undefined): string {
    const count = items(value)?.length;
    if (count === undefined) return '';
    const [kind, part] = isFunction(value)
        ? typeof value.map[0]?.[0] === 'string'
            ? ['record', 'field']
            : ['function', 'key']
        : [isSet(value) ? 'set' : 'sequence', 'element'];
    return count === 0
        ? `empty ${kind}`
        : `${kind} with ${count.toLocaleString('en')} ${part}${count === 1 ? '' : 's'}`;
}
