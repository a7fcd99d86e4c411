// TLA+ values: access to their parts, and their text.

import type { Pair, Value } from './document';

/** Returns the array that holds a collection's items, which are pairs for a function, or `undefined` for a scalar. */
export function items(value: Value | undefined): Value[] | undefined {
    if (typeof value !== 'object') return undefined;
    if (Array.isArray(value)) return value;
    return 'set' in value ? value.set : 'map' in value ? value.map : undefined;
}

export function isFunction(value: Value | undefined): value is { map: Pair[] } {
    return typeof value === 'object' && 'map' in value && !Array.isArray(value);
}

export function isSet(value: Value | undefined): value is { set: Value[] } {
    return typeof value === 'object' && 'set' in value;
}

/** Returns the item at a position of a collection, or a function's value at that position. */
export function child(value: Value | undefined, position: number): Value | undefined {
    return isFunction(value) ? value.map[position]?.[1] : items(value)?.[position];
}

export function clone(value: Value): Value {
    if (Array.isArray(value)) return value.map(clone);
    if (isFunction(value)) return { map: value.map.map(([key, item]) => [key, clone(item)]) };
    return isSet(value) ? { set: value.set.map(clone) } : value;
}

function isField(key: Value): key is string {
    return typeof key === 'string' && /^\w*[A-Za-z]\w*$/.test(key);
}

/** Returns the text that selects a key of a function: `.term` or `[2]`. */
export function keySelector(key: Value): string {
    return isField(key) ? `.${key}` : `[${format(key, 60)}]`;
}

/** Returns the text that selects a position of a collection. A set's elements have none. */
export function selector(value: Value | undefined, position: number): string {
    if (isFunction(value)) return keySelector(value.map[position]?.[0] ?? position);
    return isSet(value) ? '{…}' : `[${position + 1}]`;
}

/** Shortens text to `limit` UTF-16 code units, without splitting a character. */
export function shorten(text: string, limit: number): string {
    return text.length <= limit ? text : `${text.slice(0, Math.max(0, limit - 1)).replace(/[\ud800-\udbff]$/, '')}…`;
}

/** Replaces the characters that are invisible, reorder their neighbours or are invalid in XML with escapes. */
export function printable(text: string): string {
    const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    return text.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu, escape);
}

/** Returns a value in TLA+ syntax, shortened to `limit`. The time taken depends on `limit`, not on the value's size. */
export function format(value: Value, limit = Infinity): string {
    let text = '';
    const list = <T>(open: string, all: T[], separator: string, close: string, each: (item: T) => void) => {
        text += open;
        for (const [position, item] of all.entries()) {
            if (text.length > limit) return;
            if (position > 0) text += separator;
            each(item);
        }
        text += close;
    };
    const write = (part: Value): void => {
        if (typeof part === 'boolean') text += part ? 'TRUE' : 'FALSE';
        else if (typeof part === 'number') text += String(part);
        else if (typeof part === 'string') text += printable(JSON.stringify(shorten(part, limit)));
        else if (Array.isArray(part)) list('<<', part, ', ', '>>', write);
        else if ('set' in part) list('{', part.set, ', ', '}', write);
        else if ('map' in part) writeFunction(part.map);
        else text += printable(shorten('model' in part ? part.model : part.text, limit));
    };
    const writeFunction = (pairs: Pair[]) => {
        if (pairs.length === 0) {
            text += '<<>>';
        } else if (pairs.slice(0, limit).every(([key]) => isField(key))) {
            list('[', pairs, ', ', ']', ([key, item]) => {
                text += `${key as string} |-> `;
                write(item);
            });
        } else {
            list('(', pairs, ' @@ ', ')', ([key, item]) => {
                write(key);
                text += ' :> ';
                write(item);
            });
        }
    };
    write(value);
    return shorten(text, limit);
}
