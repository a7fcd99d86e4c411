// The labels of messages: boxes on the arrows that cover neither each other nor a step, and if possible no other arrow.

import { printable, shorten } from '../run/value';
import type { Arrow, Point } from './arrows';
import { CHARACTER_WIDTH, ROW_HEIGHT, type Frame } from './geometry';

export const LABEL_FONT_SIZE = 10;
export const LINE_HEIGHT = 11;
const LABEL_CHARACTER_WIDTH = (CHARACTER_WIDTH * LABEL_FONT_SIZE) / 11;
const MAX_LINES = 3;
/** The places on a short arrow that are tried, as shares of its length, best first. */
const SHARES = [0.5, 0.58, 0.42, 0.66, 0.34, 0.74, 0.26, 0.82, 0.18, 0.9, 0.1];
/** The costs of the flaws of a label. A place far from the middle costs up to 1, and omitted text in proportion. */
const COSTS = { narrowed: 1.5, offCentre: 2, nearbyArrow: 2, omittedText: 12, coveredArrow: 10 };
/** The distances from a label within which another arrow counts as covered, and as nearby. */
const COVERED_DISTANCE = 2;
const NEARBY_DISTANCE = 9;
const CURVE_SEGMENTS = 8;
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
    cost: number;
}

interface Segment {
    arrow: Arrow;
    from: Point;
    to: Point;
}

/**
 * Places a label on each arrow that has room for one. Every arrow gets its first word before any label grows, and short
 * arrows choose first, because they have the fewest places.
 */
export function layOutLabels(frame: Frame, arrows: Arrow[]): Label[] {
    const boxes = new RowIndex<Box | Label>();
    const occupy = (box: Box) => boxes.add(box, ...extent(box));
    for (const step of frame.steps) {
        const x = frame.x(frame.view.run.step(step).lane);
        if (x !== undefined) occupy({ x, y: frame.y(step), width: 20, height: 18 });
    }
    const segments = new RowIndex<Segment>();
    for (const arrow of arrows) {
        occupy({ ...arrow.to, width: 16, height: 10 });
        for (const segment of segmentsOf(arrow)) segments.add(segment, segment.from.y, segment.to.y);
    }

    const labels = new Map<Arrow, Label>();
    const place = (arrow: Arrow, options: Label[]) => {
        // The index also has the labels that have since been replaced.
        const isObstacle = (box: Box | Label) =>
            !('arrow' in box) || (box.arrow !== arrow && labels.get(box.arrow) === box);
        let best: Label | undefined;
        for (const label of options) {
            if (best && label.cost >= best.cost) break;
            if (boxes.near(...extent(label)).some((box) => isObstacle(box) && overlap(box, label))) continue;

            const others = segments.near(...extent(label)).filter((it) => it.arrow !== arrow);
            const countWithin = (distance: number) =>
                new Set(others.filter((it) => crosses(it, label, distance)).map((it) => it.arrow)).size;
            label.cost += COSTS.coveredArrow * countWithin(COVERED_DISTANCE);
            label.cost += COSTS.nearbyArrow * countWithin(NEARBY_DISTANCE);
            if (!best || label.cost < best.cost) best = label;
        }
        if (!best) return;
        occupy(best);
        labels.set(arrow, best);
    };

    const order = arrows.toSorted((a, b) => length(a) - length(b));
    for (const count of [1, Infinity]) {
        for (const arrow of order) place(arrow, candidates(frame, arrow, count));
    }
    return [...labels.values()];
}

function length(arrow: Arrow): number {
    const [from, to] = arrow.whole ?? [arrow.from, arrow.to];
    return Math.hypot(to.x - from.x, to.y - from.y);
}

/** Returns the possible labels of an arrow with its `count` shortest texts, cheapest first. */
function candidates(frame: Frame, arrow: Arrow, count: number): Label[] {
    const [from, to] = arrow.whole ?? [arrow.from, arrow.to];
    const rows = Math.abs(to.y - from.y) / ROW_HEIGHT;
    const nearEnds = [1.5, 2.5, 1, 2, 3].flatMap((distance) => [1 - distance / rows, distance / rows]);
    const points = (rows <= MAX_SHORT_ROWS ? SHARES : nearEnds).map((share) => pointOf(from, arrow.bend, to, share));
    const room = Math.min(230, Math.max(Math.abs(to.x - from.x), frame.laneWidth * 0.85) - 26);

    const versions = texts(printable(arrow.message.label), Math.floor(room / LABEL_CHARACTER_WIDTH));

    const labels: Label[] = [];
    for (const { lines, cost } of versions.slice(0, count)) {
        const width = Math.max(...lines.map((line) => line.length)) * LABEL_CHARACTER_WIDTH + 6;
        const height = lines.length * LINE_HEIGHT + 2;
        // A short stub has room only beyond its end.
        const beyond = { x: to.x + Math.sign(to.x - from.x) * (width / 2 + 10), y: to.y };
        const places = rows < 0.5 && length(arrow) < width + 26 ? [...points, beyond] : points;

        for (const [rank, place] of places.entries()) {
            const x = Math.max(width / 2, Math.min(frame.width - width / 2, place.x));
            // A label may also rest on its arrow, or hang from it.
            for (const side of [0, -1, 1]) {
                const y = place.y + side * (height / 2 - 1);
                if (y < height / 2 || y > frame.height - height / 2) continue;
                const flaws = cost + rank / places.length + Math.abs(side) * COSTS.offCentre;
                labels.push({ arrow, lines, x, y, width, height, cost: flaws });
            }
        }
    }
    return labels.sort((a, b) => a.cost - b.cost);
}

/** Returns the ways to show `text` or its start, in lines of at most `limit` characters. The first is its first word. */
function texts(text: string, limit: number): { lines: string[]; cost: number }[] {
    const version = (lines: string[], cost: number) => ({
        lines,
        cost: cost + COSTS.omittedText * (1 - lines.join(' ').length / text.length),
    });
    const starts = (lines: string[], cost: number) =>
        lines.slice(0, MAX_LINES).map((_, last) => version(lines.slice(0, last + 1), cost));
    return [
        ...starts(wrap(text.split(' ', 1).join(''), limit), 0),
        ...starts(wrap(text, limit), 0),
        ...starts(wrap(text, Math.min(limit, Math.ceil(text.length * 0.6))), COSTS.narrowed),
    ];
}

function segmentsOf(arrow: Arrow): Segment[] {
    const count = arrow.bend ? CURVE_SEGMENTS : 1;
    const point = (index: number) => pointOf(arrow.from, arrow.bend, arrow.to, index / count);
    return Array.from({ length: count }, (_, index) => ({ arrow, from: point(index), to: point(index + 1) }));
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

function extent({ y, height }: Box): [top: number, bottom: number] {
    return [y - height / 2 - NEARBY_DISTANCE, y + height / 2 + NEARBY_DISTANCE];
}

function overlap(a: Box, b: Box): boolean {
    return 2 * Math.abs(a.x - b.x) < a.width + b.width && 2 * Math.abs(a.y - b.y) < a.height + b.height;
}

/** Returns `true` if a segment comes closer to `box` than `margin`. This is the separating axis test. */
function crosses({ from, to }: Segment, box: Box, margin: number): boolean {
    const [dx, dy] = [to.x - from.x, to.y - from.y];
    const [width, height] = [box.width + 2 * margin, box.height + 2 * margin];
    const bounds = { x: from.x + dx / 2, y: from.y + dy / 2, width: Math.abs(dx), height: Math.abs(dy) };
    const distance = Math.abs(dx * (box.y - from.y) - dy * (box.x - from.x));
    return overlap(bounds, { ...box, width, height }) && 2 * distance < bounds.width * height + bounds.height * width;
}

/** Shapes, by the rows that they touch. */
class RowIndex<T> {
    private readonly rows = new Map<number, T[]>();

    add(shape: T, top: number, bottom: number): void {
        for (let row = Math.floor(top / ROW_HEIGHT); row * ROW_HEIGHT <= bottom; row += 1) {
            const shapes = this.rows.get(row) ?? [];
            this.rows.set(row, shapes);
            shapes.push(shape);
        }
    }

    /** Returns the shapes in the rows from `top` to `bottom`, once for each of these rows. */
    near(top: number, bottom: number): T[] {
        const shapes: T[] = [];
        for (let row = Math.floor(top / ROW_HEIGHT); row * ROW_HEIGHT <= bottom; row += 1) {
            shapes.push(...(this.rows.get(row) ?? []));
        }
        return shapes;
    }
}
