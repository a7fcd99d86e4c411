// Numbered lines of a source file, with marked spans. The reader can unfold the lines around and between them.

import { useState } from 'preact/hooks';

import type { Span } from '../run/document';
import type { Sources } from '../run/sources';
import { shorten } from '../run/value';
import { highlight } from './highlight';

export interface Marker {
    span: Span;
    /**
     * A branch is `entered` if it has further branches, of which the step took only some. A condition is `tested` if
     * it has selected no code. A `transfer` is an access that sends or receives a message.
     */
    kind: 'taken' | 'entered' | 'tested' | 'transfer' | 'culprit';
    note?: Note;
    /** `true` for the marker at which the source pane opens. */
    isFocus?: boolean;
}

/** A badge at the end of a line. `title` is its full text. */
export interface Note {
    line: number;
    text: string;
    title?: string;
}

/** The first and the last line of a range. */
export type Range = [first: number, last: number];

const UNFOLD_LINES = 25;
const MAX_RANGE_LINES = 120;
/** Deeper indentation is scaled down, because it would leave no room for the text. */
const MAX_INDENTATION = 24;

interface Props {
    sources: Sources;
    source: number;
    heading?: string;
    ranges: Range[];
    markers: Marker[];
}

/** Splits the `text` of a line at the ends of the culprits and transfers in it. The first piece has the indentation. */
function pieces(text: string, line: number, markers: Marker[]): { piece: string; isMarked: boolean }[] {
    const characters = Array.from(text);
    const indentation = Math.max(0, text.search(/\S/));
    const ranges = markers
        .filter(({ kind }) => kind === 'culprit' || kind === 'transfer')
        .map(({ span: [, first, column, last, endColumn] }) => ({
            start: Math.max(indentation, first === line ? column - 1 : 0),
            end: Math.max(indentation, last === line ? endColumn - 1 : characters.length),
        }));
    const cuts = [0, ...new Set(ranges.flatMap(({ start, end }) => [start, end]))].sort((a, b) => a - b);
    return cuts.map((cut, index) => ({
        piece: characters.slice(cut, cuts[index + 1]).join(''),
        isMarked: index > 0 && ranges.some(({ start, end }) => start <= cut && cut < end),
    }));
}

export function Excerpt({ sources, source, heading, ranges, markers }: Props) {
    const [unfolded, setUnfolded] = useState<Range[]>([]);
    const lines = sources.lines(source);
    const shown = new Set<number>();
    for (const [first, last] of [...ranges, ...unfolded]) {
        for (let line = Math.max(1, first); line <= Math.min(last, lines.length, first + MAX_RANGE_LINES); line += 1)
            shown.add(line);
    }
    const numbers = [...shown].sort((a, b) => a - b);
    const text = (line: number) => lines[line - 1] ?? '';
    const indentations = numbers.flatMap((line) => /[^ ]/.exec(text(line))?.index ?? []);
    const [least, most] = [Math.min(...indentations), Math.max(...indentations)];
    const scale = most - least > MAX_INDENTATION ? MAX_INDENTATION / 2 / (most - least) : 1;
    const unindented = (start: string) =>
        start.replace(/^ +/, ({ length }) => ' '.repeat(Math.max(0, Math.round((length - least) * scale))));
    const unfold = (range: Range, label: string) => (
        <button class="link" onClick={() => setUnfolded([...unfolded, range])}>
            {label}
        </button>
    );
    const [top = 1, bottom = lines.length] = [numbers[0], numbers.at(-1)];

    const row = (line: number, position: number) => {
        const covering = markers.filter(({ span }) => span[0] === source && span[1] <= line && line <= span[3]);
        const kind =
            ['culprit', 'taken', 'transfer', 'entered'].find((name) =>
                covering.some((marker) => marker.kind === name),
            ) ?? '';
        const own = markers.flatMap(({ span, note }) => (span[0] === source && note?.line === line ? [note] : []));
        const notes = new Map(own.map((note) => [note.title ?? note.text, note.text]));
        const hasFocus = covering.some(({ span, isFocus }) => isFocus && span[1] === line);
        const skipped = line - (numbers[position - 1] ?? line - 1) - 1;
        return (
            <>
                {skipped > 0 && (
                    <div class="fold">
                        {unfold([line - skipped, line], `⋯ ${skipped} ${skipped === 1 ? 'line' : 'lines'}`)}
                    </div>
                )}
                <div class={`code ${kind}${hasFocus ? ' focus' : ''}`}>
                    <span class="number">{line}</span>
                    <code>
                        {pieces(text(line), line, covering).map(({ piece, isMarked }, index) => {
                            const code = highlight(index === 0 ? unindented(piece) : piece);
                            return isMarked ? <mark>{code}</mark> : code;
                        })}
                        {[...notes].map(([title, note]) => (
                            <span class={note === 'FALSE' ? 'note false' : 'note'} title={shorten(title, 2000)}>
                                {shorten(note, 60)}
                            </span>
                        ))}
                    </code>
                </div>
            </>
        );
    };

    return (
        <figure class="excerpt">
            <figcaption>
                <span>
                    <b>{heading}</b> {sources.name(source)}:{top}
                </span>
                {top > 1 && unfold([top - UNFOLD_LINES, top], 'more above')}
                {bottom < lines.length && unfold([bottom, bottom + UNFOLD_LINES], 'more below')}
            </figcaption>
            {numbers.map(row)}
        </figure>
    );
}
