// The steps and lanes that pass the reader's filters, and their places in the diagram.

import type { Run } from './run';

/** The names of the processes and variables to show. An empty list shows all. */
export interface Filter {
    processes: string[];
    variables: string[];
}

/** Returns those of `names` that the run has. An old link may have others. */
function known(names: string[], items: { name: string }[]): Set<string> {
    return new Set(names.filter((name) => items.some((item) => item.name === name)));
}

/** With more lanes than this, the processes that take no part in the run have none. */
const MAX_IDLE_LANES = 6;

function defaultLanes({ lanes, steps, messages, faults }: Run): (lane: number) => boolean {
    if (lanes.length <= MAX_IDLE_LANES || steps.length <= 1) return () => true;
    const active = new Set(faults.flatMap((fault): (number | undefined)[] => fault.lanes ?? []));
    for (const { lane } of steps) active.add(lane);
    for (const { to } of messages) active.add(to);
    return (lane) => active.has(lane);
}

export class FilteredRun {
    /** The step in each row. */
    readonly rows: number[] = [];
    /** The lane in each column. */
    readonly columns: number[];
    /** The lanes that pass the filter, including the idle ones that have no column. */
    readonly lanes: number[];
    private readonly columnOfLane: Map<number, number>;
    private readonly rowOfStep: Float64Array;
    private readonly variableNames: Set<string>;

    constructor(
        readonly run: Run,
        filter: Filter,
    ) {
        const processes = known(filter.processes, run.lanes);
        this.variableNames = known(filter.variables, run.variables);
        const isShownByDefault = defaultLanes(run);
        this.columns = run.lanes.flatMap(({ name }, lane) =>
            (processes.size > 0 ? processes.has(name) : isShownByDefault(lane)) ? [lane] : [],
        );
        this.lanes = processes.size > 0 ? this.columns : [...run.lanes.keys()];
        this.columnOfLane = new Map(this.columns.map((lane, column) => [lane, column]));
        this.rowOfStep = new Float64Array(run.steps.length);
        for (const [index, { lane, changes }] of run.steps.entries()) {
            // The crash of a node is a step of all its processes.
            const crashed = run.faultsAt(index).flatMap(({ start, lanes = [] }) => (start === index ? lanes : []));
            const hasLane = lane === undefined || [lane, ...crashed].some((it) => this.columnOfLane.has(it));
            const hasVariable =
                this.variableNames.size === 0 || changes?.some(([variable]) => this.showsVariable(variable));
            const isShown = index === 0 || (index === run.finalStep && run.hasFailed) || (hasLane && hasVariable);
            this.rowOfStep[index] = isShown ? this.rows.push(index) - 1 : this.rows.length - 0.5;
        }
    }

    get filtersVariables(): boolean {
        return this.variableNames.size > 0;
    }

    /** Returns a step's row. A hidden step lies halfway between two rows. */
    row(step: number): number {
        return this.rowOfStep[step] ?? this.rows.length - 0.5;
    }

    column(lane: number | undefined): number | undefined {
        return lane === undefined ? undefined : this.columnOfLane.get(lane);
    }

    showsStep(step: number): boolean {
        return Number.isInteger(this.row(step));
    }

    showsVariable(variable: number): boolean {
        return !this.filtersVariables || this.variableNames.has(this.run.variables[variable]?.name ?? '');
    }

    /** Returns the step that is `distance` rows after `step`, or the nearest one that exists. */
    move(step: number, distance: number): number {
        const row = (distance > 0 ? Math.floor : Math.ceil)(this.row(step)) + distance;
        return this.rows[Math.max(0, Math.min(this.rows.length - 1, row))] ?? step;
    }
}
