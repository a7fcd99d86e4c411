// The layout of messages: a line for each.

import type { Message } from '../run/document';
import { ROW_HEIGHT, type Frame } from './geometry';

export interface Point {
    x: number;
    y: number;
}

export interface Arrow {
    message: Message;
    fate: 'received' | 'lost' | 'pending';
    from: Point;
    to: Point;
    /** The control point of a curve, for a message that a process sends to itself. */
    bend?: Point;
    /** The line before it was cut to the frame, so that a label keeps its place while the reader scrolls. */
    whole?: [from: Point, to: Point];
}

/** The limits on the arrows that only pass through a frame, and on those that start or end in one row. */
const MAX_PASSING = 60;
const MAX_PER_ROW = 32;
const NODE_RADIUS = 8;

export function layOutArrows(frame: Frame): Arrow[] {
    const { view } = frame;
    const arrows: Arrow[] = [];
    const messages = new Set(frame.steps.flatMap((step) => view.run.messagesAt(step).slice(0, MAX_PER_ROW)));
    const limit = messages.size + MAX_PASSING;
    for (const message of view.run.messages) {
        const { sent, received = message.lost } = message;
        if (messages.size >= limit) break;
        if (sent === undefined || received === undefined || !frame.overlaps(sent, received)) continue;
        if (view.showsStep(sent) && view.showsStep(received)) messages.add(message);
    }
    for (const message of messages) {
        const arrow = place(frame, message);
        if (arrow) arrows.push(arrow);
    }
    return arrows;
}

function place(frame: Frame, message: Message): Arrow | undefined {
    const { sent, received, lost } = message;
    const fate = received !== undefined ? 'received' : lost !== undefined ? 'lost' : 'pending';
    const end = received ?? lost;
    const [fromX, toX] = [sent === undefined ? undefined : frame.x(message.from), frame.x(message.to)];
    const stub = frame.laneWidth * 0.42;
    const inward = (x: number) => (x > frame.width / 2 ? -1 : 1);
    if (fromX === undefined || sent === undefined) {
        // The sender is unknown or hidden.
        if (toX === undefined || end === undefined) return undefined;
        const to = { x: toX, y: frame.y(end) };
        const from = { x: toX + inward(toX) * stub, y: to.y - ROW_HEIGHT / 2 };
        return { message, fate, from, to: approach(from, to, NODE_RADIUS) };
    }
    const from = { x: fromX, y: frame.y(sent) };
    if (toX === undefined || end === undefined || end === sent) {
        // The arrow stays in the sender's row, and stops short of the recipient's lane unless it arrives at once.
        const isDirected = toX !== undefined && toX !== fromX;
        if (isDirected && fate === 'received')
            return { message, fate, from, to: approach(from, { x: toX, y: from.y }, 2) };
        const x = isDirected ? toX - Math.sign(toX - fromX) * 16 : fromX + inward(fromX) * stub;
        return { message, fate, from, to: { x, y: from.y + ROW_HEIGHT * 0.36 } };
    }
    const to = { x: toX, y: frame.y(end) };
    if (toX !== fromX) {
        const head = approach(from, to, fate === 'lost' ? 18 : NODE_RADIUS);
        return { message, fate, whole: [from, head], ...clip(frame, from, head) };
    }
    [from.y, to.y] = [frame.clamp(from.y), frame.clamp(to.y)];
    const bend = { x: toX - inward(toX) * stub * 1.5, y: (from.y + to.y) / 2 };
    return { message, fate, from, bend, to: approach(bend, to, NODE_RADIUS) };
}

/** Returns the point on the line from `from` that is `distance` before `to`. */
function approach(from: Point, to: Point, distance: number): Point {
    const share = distance / Math.hypot(to.x - from.x, to.y - from.y);
    return { x: to.x - (to.x - from.x) * share, y: to.y - (to.y - from.y) * share };
}

/** Cuts a line to the frame, because browsers draw lines of millions of pixels slowly and imprecisely. */
function clip(frame: Frame, from: Point, to: Point): { from: Point; to: Point } {
    const at = (y: number) => ({ x: from.x + ((to.x - from.x) * (y - from.y)) / (to.y - from.y), y });
    return from.y === to.y ? { from, to } : { from: at(frame.clamp(from.y)), to: at(frame.clamp(to.y)) };
}
