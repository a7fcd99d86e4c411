// The model's source files, by line.

import type { RunDocument, Span, Step } from './document';

/** The start of a PlusCal definition, or of a TLA+ definition at the left margin. */
const HEADING = /^\s*(?:mapping\s+macro|macro|procedure|archetype)\s+\w+|^\w+(?=(?:\([^()]*\))?\s*==)/;

export class Sources {
    private readonly files: string[][];
    private readonly comments = new Map<number, string | undefined>();

    constructor(private readonly document: RunDocument) {
        this.files = (document.sources ?? []).map(({ text }) => text.split(/\r?\n/));
    }

    span(id: number | undefined): Span | undefined {
        return id === undefined ? undefined : this.document.spans?.[id];
    }

    name(source: number): string {
        return this.document.sources?.[source]?.name.replace(/^.*[/\\]/, '') ?? '';
    }

    lines(source: number): string[] {
        return this.files[source] ?? [];
    }

    /** Returns the span of a step's critical section or action. */
    body(step: Step): Span | undefined {
        return this.span(step.label === undefined ? undefined : this.document.labels?.[step.label]?.span);
    }

    /**
     * Returns the first sentence of the comment that opens the `either` branch that a step took. In a model whose main
     * loop has a single label, this comment is the only name that the branch has.
     */
    caption(step: Step): string | undefined {
        const body = this.body(step);
        const id = step.branches?.find(
            ({ text, span }) => text.startsWith('either') && contains(body, this.span(span)),
        )?.span;
        if (id === undefined) return undefined;
        if (!this.comments.has(id)) this.comments.set(id, this.openingComment(id));
        return this.comments.get(id);
    }

    /** Returns the last line of `body` before another label. The span of a loop includes the labels inside it. */
    endOfSection([source, first, , last]: Span): number {
        const isLabel = (line: string) => /^\s*\w+:[+-]?(\s|$)/.test(line);
        const lines = this.lines(source);
        const next = isLabel(lines[first - 1] ?? '') ? lines.slice(first, last).findIndex(isLabel) : -1;
        return next < 0 ? last : first + next;
    }

    /** Returns the first line and the heading, such as `macro Send`, of the definition that contains `span`. */
    definition([source, line]: Span): { line: number; heading: string } | undefined {
        const lines = this.lines(source);
        for (let number = line; number > 0; number -= 1) {
            const heading = HEADING.exec(lines[number - 1] ?? '')?.[0].trim();
            if (heading) return { line: number, heading };
        }
        return undefined;
    }

    private openingComment(id: number): string | undefined {
        const [source, line] = this.span(id) ?? [0, 0];
        const lines = this.lines(source);
        const comment = (number: number) => /^\s*\\\*+\s*(.*)$/.exec(lines[number - 1] ?? '')?.[1];
        // The span starts either at the branch's brace or at its first statement.
        let first = /^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(lines[line - 1] ?? '') ? line + 1 : line;
        while (comment(first - 1) !== undefined) first -= 1;
        const text = [];
        for (let number = first; comment(number) !== undefined; number += 1) text.push(comment(number));
        return text.join(' ').split(/\.(?:\s|$)/)[0] || undefined;
    }
}

/** Returns `true` if the lines of `outer` include those of `inner`. */
export function contains(outer: Span | undefined, inner: Span | undefined): boolean {
    return !!outer && !!inner && outer[0] === inner[0] && outer[1] <= inner[1] && inner[3] <= outer[3];
}
