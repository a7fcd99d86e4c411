// The coordinates of the lanes, for a range of rows.

import type { FilteredRun } from '../run/filter';

export const ROW_HEIGHT = 46;
/** The width of a character of the diagram's 11-pixel monospace font. */
export const CHARACTER_WIDTH = 6.7;
export const MONOSPACE = "ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";

const MIN_LANE_WIDTH = 84;

/** Returns the width of a lane, if the lanes should fit into `available` pixels. Lanes with arrows need more room. */
export function laneWidth({ columns, run }: FilteredRun, available: number): number {
    const widest = run.messages.length > 0 ? 210 : 130;
    return Math.floor(Math.max(MIN_LANE_WIDTH, Math.min(widest, available / Math.max(1, columns.length))));
}

/** The rows from `first` up to, but excluding, `end`. The top of row `first` is at y = 0. */
export class Frame {
    readonly width: number;
    readonly height: number;

    constructor(
        readonly view: FilteredRun,
        readonly first: number,
        readonly end: number,
        readonly laneWidth: number,
    ) {
        this.width = view.columns.length * laneWidth;
        this.height = (end - first) * ROW_HEIGHT;
    }

    get steps(): number[] {
        return this.view.rows.slice(this.first, this.end);
    }

    /** Returns the centre of a lane, or `undefined` if the lane is hidden. */
    x(lane: number | undefined): number | undefined {
        const column = this.view.column(lane);
        return column === undefined ? undefined : (column + 0.5) * this.laneWidth;
    }

    /** Returns the centre of a step's row, which may lie outside the frame. */
    y(step: number): number {
        return (this.view.row(step) - this.first + 0.5) * ROW_HEIGHT;
    }

    /** Returns `true` if any part of the steps from `start` to `end` is in the frame. */
    overlaps(start: number, end: number): boolean {
        return this.view.row(end) >= this.first - 1 && this.view.row(start) <= this.end;
    }

    /** Limits a coordinate to just outside the frame. */
    clamp(y: number): number {
        return Math.max(-ROW_HEIGHT, Math.min(this.height + ROW_HEIGHT, y));
    }
}
