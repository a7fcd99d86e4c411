// The diagram as an SVG file. The browser's XML serializer escapes the text.

import { render } from 'preact';

import { CHARACTER_WIDTH, Frame, laneWidth, MONOSPACE, ROW_HEIGHT } from '../diagram/geometry';
import { Lanes } from '../diagram/Lanes';
import type { FilteredRun } from '../run/filter';
import { fitEffects, headline, type Summaries } from '../run/summary';
import { printable, shorten } from '../run/value';
import type { Palette } from '../shell/theme';

const MARGIN = 16;
const TOP = 72;

export function toSvg(
    view: FilteredRun,
    summaries: Summaries,
    [first, end]: [number, number],
    palette: Palette,
): string {
    const { run, columns } = view;
    const frame = new Frame(view, first, end, laneWidth(view, 510));
    const textLeft = MARGIN + (String(run.steps.length).length + 2) * CHARACTER_WIDTH + 12;
    const textWidth = columns.length > 0 ? 480 : 760;
    const lanesLeft = Math.round(textLeft + textWidth);
    const cycle = run.cycleText();
    const [width, height] = [lanesLeft + frame.width + MARGIN, TOP + frame.height + MARGIN + (cycle ? 20 : 0)];
    const fit = (text: string, room: number) => shorten(printable(text), Math.floor(room / CHARACTER_WIDTH));
    const title = printable(`${run.document.title}: ${run.outcome.summary}`);

    const row = (index: number) => {
        const summary = summaries.of(index);
        const { lane, label } = run.step(index);
        const y = frame.y(index);
        const colour = palette.series(run.lanes.length > 0 ? lane : label);
        const tint = run.repeats(index)
            ? palette.cycle
            : summary.tags.length > 0 && !summary.tags.includes('unchecked') && palette.danger;
        return (
            <g>
                {tint && (
                    <rect y={y - ROW_HEIGHT / 2} width={width} height={ROW_HEIGHT} fill={tint} fill-opacity={0.08} />
                )}
                <text x={textLeft - 20} y={y + 4} text-anchor="end" fill={palette.muted}>
                    {index + 1}
                </text>
                <circle cx={textLeft - 10} cy={y} r={3} fill={colour} />
                <text x={textLeft} y={y - 4} fill={colour} font-weight="bold">
                    {fit(headline(summary), textWidth)}
                </text>
                <text x={textLeft} y={y + 12} fill={palette.text}>
                    {fit(fitEffects(summary, textWidth / CHARACTER_WIDTH - 1), textWidth)}
                </text>
            </g>
        );
    };

    const container = document.createElement('div');
    render(
        <svg
            width={width}
            height={height}
            viewBox={`0 0 ${width} ${height}`}
            role="img"
            font-family={MONOSPACE}
            font-size={11}
        >
            <title>{title}</title>
            <rect width={width} height={height} rx={8} fill={palette.background} />
            <text
                x={MARGIN}
                y={30}
                font-size={15}
                font-weight="bold"
                fill={run.hasFailed ? palette.danger : palette.text}
            >
                {fit(title, ((width - 2 * MARGIN) * 11) / 15)}
            </text>
            {columns.map((lane) => (
                <text
                    x={lanesLeft + (frame.x(lane) ?? 0)}
                    y={TOP - 10}
                    text-anchor="middle"
                    font-weight="bold"
                    fill={palette.series(lane)}
                >
                    {fit(run.laneName(lane) ?? '', frame.laneWidth)}
                </text>
            ))}
            <g transform={`translate(0 ${TOP})`}>{frame.steps.map(row)}</g>
            <svg x={lanesLeft} y={TOP} width={frame.width} height={frame.height}>
                <Lanes frame={frame} palette={palette} />
            </svg>
            {cycle && (
                <text x={MARGIN} y={height - MARGIN} fill={palette.cycle} font-weight="bold">
                    {cycle}
                </text>
            )}
        </svg>,
        container,
    );
    const text = new XMLSerializer().serializeToString(container.firstChild ?? container);
    render(null, container);
    return `${text}\n`;
}
