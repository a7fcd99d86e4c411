// Syntax colours for one line of TLA+ or PlusCal.

import type { ComponentChildren } from 'preact';

import { printable, shorten } from '../run/value';

const KEYWORDS =
    'archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while ' +
    'with yield CASE CHOOSE DOMAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION';
const TOKEN = new RegExp(
    String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${KEYWORDS.replaceAll(' ', '|')})\b`,
    'g',
);
const MAX_LINE_LENGTH = 2000;

export function highlight(line: string): ComponentChildren {
    const text = printable(shorten(line, MAX_LINE_LENGTH));
    const parts: ComponentChildren[] = [];
    let done = 0;
    for (const { 0: token, 1: comment, 2: string, index } of text.matchAll(TOKEN)) {
        parts.push(
            text.slice(done, index),
            <span class={comment ? 'comment' : string ? 'string' : 'keyword'}>{token}</span>,
        );
        done = index + token.length;
    }
    return [...parts, text.slice(done)];
}
