// A run document with the indices that the views need.

import { Cursor } from './cursor';
import type { Fault, Lane, Message, Outcome, RunDocument, Step, Variable } from './document';
import { Sources } from './sources';

export class Run {
    readonly steps: Step[];
    readonly lanes: Lane[];
    readonly variables: Variable[];
    readonly messages: Message[];
    readonly faults: Fault[];
    readonly outcome: Outcome;
    readonly sources: Sources;
    /** The step that shows the outcome. */
    readonly finalStep: number;
    /** The names of the variables that hold messages, whose changes the arrows already show. */
    readonly channels = new Set<string>();
    private readonly messagesByStep = new Map<number, Message[]>();
    private readonly faultsByStep = new Map<number, Fault[]>();

    constructor(readonly document: RunDocument) {
        if (document.format !== 'mpcal-run' || document.version !== 1) {
            throw new Error(
                `expected version 1 of the format mpcal-run, found version ${document.version} of ${document.format}`,
            );
        }
        this.steps = document.steps ?? [];
        this.lanes = document.lanes ?? [];
        this.variables = document.variables ?? [];
        this.messages = document.messages ?? [];
        this.faults = document.faults ?? [];
        this.outcome = document.outcome;
        this.sources = new Sources(document);
        this.finalStep = Math.min(this.outcome.step ?? Infinity, this.steps.length - 1);
        for (const message of this.messages) {
            index(this.messagesByStep, [message.sent, message.received, message.lost], message);
            if (message.channel) this.channels.add(message.channel.split(/[[.]/, 1)[0] ?? '');
        }
        for (const fault of this.faults) index(this.faultsByStep, [fault.start, fault.end], fault);
    }

    get hasFailed(): boolean {
        return !['ok', 'incomplete'].includes(this.outcome.kind);
    }

    /** The words for a message that is neither received nor known to be lost. A log does not show where it is. */
    get pendingText(): string {
        return this.isLogged ? 'not received in the log' : 'still in transit';
    }

    /** `true` if the messages come from logged reads and writes alone. */
    get isLogged(): boolean {
        return ['trace', 'simulation'].includes(this.document.origin);
    }

    cursor(): Cursor {
        return new Cursor(this.variables, this.steps);
    }

    step(index: number): Step {
        return this.steps[index] ?? {};
    }

    laneName(lane: number | undefined): string | undefined {
        return lane === undefined ? undefined : this.lanes[lane]?.name;
    }

    /** Returns a step's label or action, or else the first line of its text without the process's name. */
    stepName(step: Step): string {
        const label = step.label === undefined ? undefined : this.document.labels?.[step.label]?.name;
        const [line, process] = [step.text?.split('\n', 1)[0], `${this.laneName(step.lane) ?? ''} `];
        const text = line?.startsWith(process) ? line.slice(process.length) : line;
        return label ?? text ?? (step.kind === 'initial' ? 'Initial state' : 'Step');
    }

    /** Returns the messages that a step sends, receives or loses. */
    messagesAt(step: number): Message[] {
        return this.messagesByStep.get(step) ?? [];
    }

    /** Returns the faults that start or end at a step. */
    faultsAt(step: number): Fault[] {
        return this.faultsByStep.get(step) ?? [];
    }

    /** Returns `true` if a step is part of the cycle that violates a liveness property. A run that stutters has none. */
    repeats(step: number): boolean {
        const { cycle } = this.outcome;
        return cycle !== undefined && step > cycle;
    }

    /** Describes the cycle of a liveness violation, if there is one. */
    cycleText(): string | undefined {
        const { cycle } = this.outcome;
        const count = this.steps.length;
        if (cycle === undefined) return undefined;
        if (cycle + 1 >= count) return `The run stays in the state of step ${count} forever.`;
        const steps = cycle + 2 === count ? `Step ${count} repeats` : `Steps ${cycle + 2} to ${count} repeat`;
        return `${steps} forever: step ${count} returns to the state of step ${cycle + 1}.`;
    }
}

function index<T>(byStep: Map<number, T[]>, steps: (number | undefined)[], item: T): void {
    for (const step of steps) {
        if (step === undefined) continue;
        const list = byStep.get(step);
        if (!list) byStep.set(step, [item]);
        else if (list.at(-1) !== item) list.push(item);
    }
}
