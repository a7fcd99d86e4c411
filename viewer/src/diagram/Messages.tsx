// The arrows of the sequence diagram.

import { printable } from '../run/value';
import type { Palette } from '../shell/theme';
import { layOutArrows, type Arrow } from './arrows';
import type { Frame } from './geometry';
import { LABEL_FONT_SIZE, layOutLabels, LINE_HEIGHT } from './labels';

/** Draws the messages in a frame, and emphasizes those that the step `selected` sends or receives. */
export function Messages({ frame, palette, selected }: { frame: Frame; palette: Palette; selected?: number }) {
    const arrows = layOutArrows(frame);
    const isSelected = ({ message }: Arrow) =>
        selected !== undefined && [message.sent, message.received, message.lost].includes(selected);
    const colour = ({ fate, message }: Arrow) => (fate === 'lost' ? palette.danger : palette.series(message.from));
    return (
        <>
            {arrows.map((arrow) => (
                <Line arrow={arrow} colour={colour(arrow)} width={isSelected(arrow) ? 2.6 : 1.3} />
            ))}
            {layOutLabels(frame, arrows).map(({ arrow, lines, x, y, width, height }) => (
                <g class="label" transform={`translate(${x.toFixed(1)} ${(y - height / 2).toFixed(1)})`}>
                    <rect
                        x={(-width / 2).toFixed(1)}
                        width={width.toFixed(1)}
                        height={height}
                        rx={3}
                        fill={palette.background}
                        stroke={colour(arrow)}
                        stroke-opacity={0.45}
                    />
                    {lines.map((line, index) => (
                        <text
                            y={(index + 1) * LINE_HEIGHT - 1.5}
                            font-size={LABEL_FONT_SIZE}
                            text-anchor="middle"
                            fill={{ received: palette.text, lost: palette.danger, pending: palette.muted }[arrow.fate]}
                        >
                            {line}
                        </text>
                    ))}
                </g>
            ))}
        </>
    );
}

const HEADS = {
    received: 'M0 0L-9 -4L-9 4Z',
    lost: 'M-5 -5L5 5M-5 5L5 -5',
    pending: 'M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0',
};

export function Line({ arrow, colour, width }: { arrow: Arrow; colour: string; width: number }) {
    const { from, to, bend, fate, message } = arrow;
    const tail = bend ?? from;
    const angle = Math.round((Math.atan2(to.y - tail.y, to.x - tail.x) * 180) / Math.PI);
    const [start, control, end] = [from, tail, to].map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`) as [
        string,
        string,
        string,
    ];
    return (
        <g class={`message ${fate}`} stroke={colour} stroke-width={width} fill="none">
            <title>{printable(message.label)}</title>
            <path
                d={`M${start}${bend ? `Q${control} ` : 'L'}${end}`}
                stroke-dasharray={fate === 'received' ? undefined : '4 4'}
            />
            <path
                d={HEADS[fate]}
                transform={`translate(${end}) rotate(${fate === 'lost' ? 0 : angle})`}
                fill={fate === 'received' ? colour : undefined}
                stroke-width={fate === 'lost' ? 2.2 : undefined}
            />
        </g>
    );
}
