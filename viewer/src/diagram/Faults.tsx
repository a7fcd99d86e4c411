// Crashes, partitions and other faults, as bands over the lanes that they affect.

import type { Fault } from '../run/document';
import { printable } from '../run/value';
import type { Palette } from '../shell/theme';
import { ROW_HEIGHT, type Frame } from './geometry';

const MAX_FAULTS = 200;

export function Faults({ frame, palette }: { frame: Frame; palette: Palette }) {
    const { faults, steps } = frame.view.run;
    const visible = faults.filter(({ start, end = steps.length }) => frame.overlaps(start, end));
    return (
        <>
            {visible.slice(-MAX_FAULTS).map((fault) => (
                <Band fault={fault} frame={frame} palette={palette} />
            ))}
        </>
    );
}

function Band({ fault, frame, palette }: { fault: Fault; frame: Frame; palette: Palette }) {
    const { kind, text, start, end = frame.view.run.steps.length } = fault;
    const lanes = fault.lanes?.length ? fault.lanes : frame.view.columns;
    const centres = lanes.flatMap((lane) => frame.x(lane) ?? []);
    const top = frame.clamp(frame.y(start) - ROW_HEIGHT * 0.3);
    const height = frame.clamp(frame.y(end) + ROW_HEIGHT * 0.3) - top;
    const colour = kind === 'crash' ? palette.danger : palette.warning;
    const half = kind === 'partition' ? frame.laneWidth / 2 : 14;
    // A partition has a wall wherever one of its lanes is next to a lane of the other side.
    const edges = kind === 'partition' ? centres.flatMap((x) => [x - half, x + half]) : [];
    const walls = edges.filter((x) => x > 0 && x < frame.width && edges.indexOf(x) === edges.lastIndexOf(x));
    return (
        <g class={`fault ${['crash', 'partition'].includes(kind) ? kind : 'other'}`} fill={colour}>
            <title>{printable(text)}</title>
            {centres.map((x) => (
                <rect
                    x={x - half}
                    y={top}
                    width={2 * half}
                    height={height}
                    rx={kind === 'partition' ? 0 : 5}
                    fill-opacity={0.16}
                />
            ))}
            {walls.map((x) => (
                <path d={`M${x} ${top}v${height}`} stroke={colour} stroke-width={2} stroke-dasharray="7 4" />
            ))}
            {kind === 'crash' &&
                frame.overlaps(start, start) &&
                centres.map((x) => <Bolt x={x} y={frame.y(start)} colour={colour} />)}
        </g>
    );
}

export function Bolt({ x, y, colour }: { x: number; y: number; colour: string }) {
    return <path d={`M${x + 4} ${y - 12}l-12 14h7l-3 10l12 -14h-7z`} fill={colour} />;
}
