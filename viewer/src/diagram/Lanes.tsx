// The sequence diagram for a range of rows. The page and the SVG export both draw it with this component.

import type { Palette } from '../shell/theme';
import { Faults } from './Faults';
import { MONOSPACE, type Frame } from './geometry';
import { Messages } from './Messages';

export function Lanes({ frame, palette, selected }: { frame: Frame; palette: Palette; selected?: number }) {
    const { run, columns } = frame.view;
    const node = (index: number) => {
        const { lane, kind } = run.step(index);
        const [x, y] = [frame.x(lane), frame.y(index)];
        const crashes = run.faultsAt(index).some((fault) => fault.kind === 'crash' && fault.start === index);
        if (x === undefined || crashes) return null;
        const isFailure = kind === 'failed' || kind === 'rejected';
        const colour = isFailure ? palette.danger : kind === 'unchecked' ? palette.muted : palette.series(lane);
        const isHollow = kind !== undefined && !isFailure;
        return (
            <g stroke={colour} stroke-width={1.5}>
                <circle
                    cx={x}
                    cy={y}
                    r={isFailure ? 9 : index === selected ? 7 : 5}
                    fill={isHollow ? palette.background : colour}
                />
                {isFailure && (
                    <path d={`M${x - 4} ${y - 4}l8 8m0 -8l-8 8`} stroke={palette.background} stroke-width={2} />
                )}
            </g>
        );
    };
    return (
        <g font-family={MONOSPACE} font-size={11}>
            {columns.map((lane) => (
                <path
                    d={`M${frame.x(lane) ?? 0} 0v${frame.height}`}
                    stroke={palette.series(lane)}
                    stroke-opacity={0.35}
                    stroke-width={2}
                />
            ))}
            <Faults frame={frame} palette={palette} />
            <Messages frame={frame} palette={palette} selected={selected} />
            {frame.steps.map(node)}
        </g>
    );
}
