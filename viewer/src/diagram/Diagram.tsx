// The scrolling list of steps, with a lane for each process. A run without processes is a timeline of actions.

import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';

import type { FilteredRun } from '../run/filter';
import type { Summaries } from '../run/summary';
import type { Palette } from '../shell/theme';
import { CHARACTER_WIDTH, Frame, laneWidth, ROW_HEIGHT } from './geometry';
import { Lanes } from './Lanes';
import { Legend } from './Legend';
import { HEADING_HEIGHT, useWindow } from './scroll';
import { StepText } from './StepText';

interface Props {
    view: FilteredRun;
    summaries: Summaries;
    step: number;
    matches: number[];
    palette: Palette;
    select: (step: number) => void;
}

/** A name such as `Server(2)`. If it is too long, the id stays visible. */
function LaneName({ name }: { name: string }) {
    const id = /\([^()]{1,5}\)$/.exec(name)?.[0] ?? '';
    return (
        <div class="lane-name">
            <span>{name.slice(0, name.length - id.length)}</span>
            {id}
        </div>
    );
}

export function Diagram({ view, summaries, step, matches, palette, select }: Props) {
    const { run, rows, columns } = view;
    const scroller = useRef<HTMLDivElement>(null);
    const { first, end, top, height, viewportWidth } = useWindow(scroller, rows.length, Math.floor(view.row(step)));
    const matched = useMemo(() => new Set(matches), [matches]);
    const frame = new Frame(view, first, end, laneWidth(view, viewportWidth * 0.48));
    const textWidth = Math.max(viewportWidth - frame.width, Math.min(380, viewportWidth * 0.6));
    const width = `${textWidth + frame.width}px`;
    const margins = 60 + 7 * String(run.steps.length).length + (run.step(1).time === undefined ? 0 : 70);
    const room = Math.floor((textWidth - margins) / CHARACTER_WIDTH);
    const isTimeline = run.lanes.length === 0;

    const selectedX = frame.x(run.step(step).lane);
    useLayoutEffect(() => {
        // Scroll sideways to the selected step's lane.
        const element = scroller.current;
        if (!element || selectedX === undefined) return;
        const [left, right] = [selectedX - frame.laneWidth / 2, selectedX + frame.laneWidth / 2];
        element.scrollLeft = Math.min(left, Math.max(element.scrollLeft, right - (viewportWidth - textWidth)));
    }, [selectedX, viewportWidth]);

    const row = (index: number) => {
        const { lane, label, kind, time } = run.step(index);
        const colour = palette.series(isTimeline ? label : lane);
        const classes = [
            'row',
            matched.has(index) && 'match',
            run.repeats(index) && 'repeats',
            kind === 'unchecked' && 'unchecked',
        ];
        return (
            <div
                key={index}
                id={`step-${index + 1}`}
                role="option"
                aria-selected={index === step}
                aria-posinset={view.row(index) + 1}
                aria-setsize={rows.length}
                class={classes.filter(Boolean).join(' ')}
                style={{ height: `${ROW_HEIGHT}px` }}
                onClick={() => select(index)}
            >
                <div class="description" style={{ width: `${textWidth}px` }}>
                    <span class="number" style={{ minWidth: `${String(run.steps.length).length + 1}ch` }}>
                        {index + 1}
                    </span>{' '}
                    {isTimeline && <span class="milestone" style={{ color: colour }} />}
                    <StepText summary={summaries.of(index)} colour={colour} room={room} />
                    {time !== undefined && <span class="time">{time.toFixed(3)} s</span>}
                </div>
            </div>
        );
    };

    return (
        <section class="diagram" aria-label={isTimeline ? 'Timeline' : 'Sequence diagram'}>
            <div class="scroller" ref={scroller}>
                <div class="heading" style={{ width, height: `${HEADING_HEIGHT}px` }}>
                    <div class="description" style={{ width: `${textWidth}px` }}>
                        {isTimeline ? 'Actions' : 'Steps'} and what they change
                    </div>
                    {columns.map((lane) => (
                        <div
                            class="lane"
                            title={run.laneName(lane)}
                            style={{ width: `${frame.laneWidth}px`, color: palette.series(lane) }}
                        >
                            {run.lanes[lane]?.group && <small>{run.lanes[lane].group}</small>}
                            <LaneName name={run.laneName(lane) ?? ''} />
                        </div>
                    ))}
                </div>
                <div class="content" style={{ width, height: `${height}px` }}>
                    <div class="window" style={{ top: `${top}px` }}>
                        <div
                            id="steps"
                            role="listbox"
                            aria-label="Steps"
                            tabIndex={0}
                            aria-activedescendant={frame.steps.includes(step) ? `step-${step + 1}` : undefined}
                        >
                            {frame.steps.map(row)}
                        </div>
                        <svg
                            class="lanes"
                            aria-hidden="true"
                            width={frame.width}
                            height={frame.height}
                            style={{ left: `${textWidth}px` }}
                        >
                            <Lanes frame={frame} palette={palette} selected={step} />
                        </svg>
                    </div>
                </div>
            </div>
            <Legend run={run} palette={palette} />
        </section>
    );
}
