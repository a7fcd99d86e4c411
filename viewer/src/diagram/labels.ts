// The labels of messages: boxes on the arrows that cover neither each other nor a step.

import { printable, shorten } from '../run/value';
import type { Arrow, Point } from './arrows';
import { CHARACTER_WIDTH, ROW_HEIGHT, type Frame } from './geometry';

export const LABEL_FONT_SIZE = 10;
export const LINE_HEIGHT = 11;
const LABEL_CHARACTER_WIDTH = (CHARACTER_WIDTH * LABEL_FONT_SIZE) / 11;
const MAX_LINES = 3;
/** The places on a short arrow that are tried, as shares of its length. */
const SHARES = [0.5, 0.62, 0.38, 0.74, 0.26];
/** An arrow over more rows than this is labelled near one of its ends. */
const MAX_SHORT_ROWS = 6;

/** A rectangle around the point `x`, `y`. */
interface Box extends Point {
    width: number;
    height: number;
}

export interface Label extends Box {
    arrow: Arrow;
    lines: string[];
}

/**
 * Places a label on each arrow that has room for one, delivered messages first. A label loses its last words before it
 * loses its place.
 */
export function layOutLabels(frame: Frame, arrows: Arrow[]): Label[] {
    const taken = new Occupancy();
    for (const step of frame.steps) {
        const x = frame.x(frame.view.run.step(step).lane);
        if (x !== undefined) taken.add({ x, y: frame.y(step), width: 20, height: 18 });
    }
    for (const { to } of arrows) taken.add({ ...to, width: 16, height: 10 });
    const labels: Label[] = [];
    for (const arrow of arrows.toSorted((a, b) => Number(b.fate === 'received') - Number(a.fate === 'received'))) {
        const label = candidates(frame, arrow).find((box) => taken.isFree(box));
        if (!label) continue;
        taken.add(label);
        labels.push(label);
    }
    return labels;
}

/** Returns the possible labels of an arrow, best first. */
function candidates(frame: Frame, arrow: Arrow): Label[] {
    const [from, to] = arrow.whole ?? [arrow.from, arrow.to];
    const rows = Math.abs(to.y - from.y) / ROW_HEIGHT;
    const shares = rows <= MAX_SHORT_ROWS ? SHARES : [1 - 1.5 / rows, 1 - 2.5 / rows, 1.5 / rows, 2.5 / rows];
    const points = shares.map((share) => pointOf(from, arrow.bend, to, share));
    const room = Math.min(230, Math.max(Math.abs(to.x - from.x), frame.laneWidth * 0.85) - 26);
    const lines = wrap(printable(arrow.message.label), Math.floor(room / LABEL_CHARACTER_WIDTH));
    // The arrow of an undelivered message stays within its row.
    const versions = lines.slice(0, rows < 0.5 ? 1 : MAX_LINES).map((_, last) => lines.slice(0, last + 1));
    return versions.reverse().flatMap((shown) => {
        const width = Math.max(...shown.map((line) => line.length)) * LABEL_CHARACTER_WIDTH + 6;
        const height = shown.length * LINE_HEIGHT + 2;
        const inside = (x: number) => Math.max(width / 2, Math.min(frame.width - width / 2, x));
        // A short stub has room only beyond its end.
        const beyond = { x: to.x + Math.sign(to.x - from.x) * (width / 2 + 10), y: to.y };
        return [...points, ...(rows < 0.5 ? [beyond] : [])]
            .filter(({ y }) => y > 0 && y < frame.height)
            .map(({ x, y }) => ({ arrow, lines: shown, x: inside(x), y, width, height }));
    });
}

function pointOf(from: Point, bend: Point | undefined, to: Point, share: number): Point {
    const between = (a: Point, b: Point) => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });
    return bend ? between(between(from, bend), between(bend, to)) : between(from, to);
}

/** Breaks `text` at its spaces into lines of at most `limit` characters. */
function wrap(text: string, limit: number): string[] {
    const lines: string[] = [];
    for (const word of text.split(' ').filter(Boolean)) {
        const last = lines.at(-1);
        if (last !== undefined && last.length + word.length < limit) lines[lines.length - 1] = `${last} ${word}`;
        else lines.push(shorten(word, Math.max(limit, 16)));
    }
    return lines;
}

/** The boxes that are in use, by row. */
class Occupancy {
    private readonly rows = new Map<number, Box[]>();

    add(box: Box): void {
        const row = Math.floor(box.y / ROW_HEIGHT);
        const boxes = this.rows.get(row) ?? [];
        this.rows.set(row, boxes);
        boxes.push(box);
    }

    isFree({ x, y, width, height }: Box): boolean {
        const overlaps = (other: Box) =>
            2 * Math.abs(other.x - x) < other.width + width && 2 * Math.abs(other.y - y) < other.height + height;
        return [-1, 0, 1].every((offset) => !this.rows.get(Math.floor(y / ROW_HEIGHT) + offset)?.some(overlaps));
    }
}
