// The run document, which the crate mpcal-view writes into the page. All indices start at 0, and all text is untrusted.

export interface RunDocument {
    format: string;
    version: number;
    title: string;
    origin: string;
    facts?: [name: string, value: string][];
    outcome: Outcome;
    sources?: { name: string; text: string }[];
    spans?: Span[];
    /** One lane per process. A plain TLA+ specification has none. */
    lanes?: Lane[];
    labels?: { name: string; span?: number }[];
    variables?: Variable[];
    /** The first step is the initial state. */
    steps?: Step[];
    messages?: Message[];
    faults?: Fault[];
    live?: Live;
}

/** A range of source text. Lines and columns start at 1, columns count code points, and the end is exclusive. */
export type Span = [source: number, line: number, column: number, endLine: number, endColumn: number];

export type Value =
    boolean | number | string | Value[] | { set: Value[] } | { map: Pair[] } | { model: string } | { text: string };
export type Pair = [key: Value, value: Value];

/** The replacement of a part of a variable, or a splice of a collection. A path consists of positions, not of keys. */
export type Change =
    | [variable: number, path: number[], value: Value]
    | [variable: number, path: number[], at: number, remove: number, insert: Value[]];

export interface Lane {
    name: string;
    group?: string;
}

export interface Variable {
    name: string;
    /** The process to which the variable is local. */
    lane?: number;
    initial?: Value;
}

export interface Branch {
    /** The arm or the set that was chosen. */
    span?: number;
    text: string;
    /** The expression whose value has selected the arm. */
    condition?: number;
}

export interface Step {
    /** `initial`, `failed`, `rejected`, `unchecked` or `note`; absent for an ordinary step. */
    kind?: string;
    lane?: number;
    label?: number;
    text?: string;
    /** Seconds since the start of a simulation. */
    time?: number;
    /** The statement that failed or blocked. */
    span?: number;
    branches?: Branch[];
    accesses?: [kind: string, target: string, value: Value][];
    changes?: Change[];
}

/** A message between the lanes `from` and `to`. `sent`, `received` and `lost` are steps. */
export interface Message {
    label: string;
    value?: Value;
    channel?: string;
    from?: number;
    sent?: number;
    to?: number;
    received?: number;
    lost?: number;
    /** The spans of the accesses that send and receive the message. */
    sendSpan?: number;
    receiveSpan?: number;
}

/** A fault that lasts from the step `start` to the step `end`, or to the end of the run. */
export interface Fault {
    kind: string;
    text: string;
    lanes?: number[];
    start: number;
    end?: number;
}

export interface Outcome {
    kind: string;
    summary: string;
    details?: string[];
    step?: number;
    span?: number;
    /** The step whose state equals the last state: the later steps repeat forever. */
    cycle?: number;
    /** The path from an invariant to its false conjunct, outermost first. */
    explanation?: Formula[];
}

export interface Formula {
    text: string;
    span?: number;
    /** `true` for a premise, such as the left side of a false implication. Every other formula is false. */
    holds?: boolean;
    bindings?: [name: string, value: Value][];
}

/** The state of `mpcal-build explore`. */
export interface Live {
    revision: number;
    /** The steps that are enabled in the last state, or the initial states if the run has no steps. */
    choices?: Step[];
    moreChoices?: number;
    diagnostics?: string;
    notice?: string;
}
