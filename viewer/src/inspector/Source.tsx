// The source of a step: its critical section or action, then the macros in which it took a branch or used a link.

import { useLayoutEffect, useRef } from 'preact/hooks';

import type { Branch, Span, Step } from '../run/document';
import type { Run } from '../run/run';
import { contains, type Sources } from '../run/sources';
import { Excerpt, type Marker, type Note, type Range } from './Excerpt';
import { Limited } from './Limited';

/** A longer critical section, macro or branch is folded to the branches that were taken inside it. */
const MAX_UNFOLDED_LINES = 24;
const MAX_BRANCHES = 200;

interface Part {
    source: number;
    heading?: string;
    ranges: Range[];
    hasFocus?: boolean;
}

export function Source({ run, index }: { run: Run; index: number }) {
    const { sources } = run;
    const step = run.step(index);
    const markers = [...markersOf(sources, step), ...transfersOf(run, index)];
    const focus = markers.find(({ isFocus }) => isFocus) ?? markers.find(({ kind }) => kind === 'transfer');
    if (focus) focus.isFocus = true;
    const parts = partsOf(sources, sources.body(step), markers);
    const excerpt = (position: number) => {
        const part = parts[position];
        return (
            part && (
                <li key={`${part.source} ${part.ranges.join()}`}>
                    <Excerpt sources={sources} markers={markers} {...part} />
                </li>
            )
        );
    };
    const focused = parts.flatMap(({ hasFocus }, position) => (hasFocus ? [position] : []));
    const list = useRef<HTMLUListElement>(null);
    useLayoutEffect(() => {
        const element = list.current;
        if (!element) return;
        element.scrollTop = 0;
        const line = element.querySelector('.focus');
        const { top, bottom, height } = element.getBoundingClientRect();
        const target = line?.getBoundingClientRect();
        if (!target || target.bottom <= bottom) return;
        // The excerpt's heading stays in view if there is room for both.
        const heading = line?.closest('.excerpt')?.getBoundingClientRect().top ?? -Infinity;
        element.scrollTop = (target.bottom - heading <= height ? heading : target.top - height / 2) - top;
    }, [step]);
    return (
        <ul class="source" ref={list}>
            <Limited count={parts.length} item={excerpt} batch={8} pinned={focused} />
        </ul>
    );
}

function markersOf(sources: Sources, step: Step): Marker[] {
    const branches = (step.branches ?? []).slice(0, MAX_BRANCHES).flatMap((branch) => {
        const span = sources.span(branch.span);
        return span ? [{ branch, span }] : [];
    });
    const markers = branches.map(({ branch, span }): Marker => {
        const note = noteOf(sources, branch, span);
        if (branch.condition === branch.span) return { span, note, kind: 'tested' };
        // The span of a `with` is its binding, which excludes no code.
        const isInside = (other: (typeof branches)[number]) =>
            !other.branch.text.startsWith('with ') && contains(span, other.span) && !contains(other.span, span);
        return { span, note, kind: branches.some(isInside) ? 'entered' : 'taken' };
    });
    const culprit = sources.span(step.span);
    const text = step.kind === 'failed' ? 'failed here' : 'blocked here';
    if (culprit) markers.push({ span: culprit, kind: 'culprit', note: { line: culprit[1], text } });
    const arms = markers.filter(
        ({ span, kind }, position) =>
            kind !== 'tested' &&
            !branches[position]?.branch.text.startsWith('with ') &&
            !isMapping(sources.definition(span) ?? {}),
    );
    const focus = culprit ? markers.at(-1) : (deepest(sources, arms) ?? markers.find(({ kind }) => kind === 'taken'));
    if (focus) focus.isFocus = true;
    return markers;
}

/** Returns a marker for each access with which the step `index` receives or sends a message. */
function transfersOf(run: Run, index: number): Marker[] {
    const messages = run.messagesAt(index);
    const markers = (text: string, ids: (number | undefined)[]) =>
        [...new Set(ids)].flatMap((id): Marker[] => {
            const span = run.sources.span(id);
            return span ? [{ span, kind: 'transfer', note: { line: span[1], text } }] : [];
        });
    const receives = messages.filter(({ received }) => received === index).map(({ receiveSpan }) => receiveSpan);
    const sends = messages.filter(({ sent }) => sent === index).map(({ sendSpan }) => sendSpan);
    return [...markers('receives', receives), ...markers('sends', sends)];
}

/**
 * Returns the first of the most deeply nested `arms`, which are in execution order. An arm of a macro or an operator
 * is nested in the latest arm that mentions its name. If there is none, it is as deep as the arm before it.
 */
function deepest(sources: Sources, arms: Marker[]): Marker | undefined {
    const earlier: { arm: Marker; words: Set<string>; depth: number }[] = [];
    for (const arm of arms) {
        const [source, first, , last] = arm.span;
        const name = sources.definition(arm.span)?.heading.split(/\s+/).at(-1) ?? '';
        const parent = earlier.findLast((other) => contains(other.arm.span, arm.span) || other.words.has(name));
        const words = new Set(
            sources
                .lines(source)
                .slice(first - 1, last)
                .join(' ')
                .match(/\w+/g),
        );
        earlier.push({ arm, words, depth: parent ? parent.depth + 1 : (earlier.at(-1)?.depth ?? 0) });
    }
    const most = Math.max(...earlier.map(({ depth }) => depth));
    return earlier.find(({ depth }) => depth === most)?.arm;
}

/** Puts the value of a condition beside the condition, and the number of an arm beside the `either` or `or`. */
function noteOf(sources: Sources, { text, condition: id }: Branch, arm: Span): Note {
    const condition = sources.span(id);
    if (condition) return { line: condition[3], text: text.slice(text.lastIndexOf(' ') + 1), title: text };
    const above = lineAbove(sources, arm);
    const opensArm =
        text.startsWith('either') && /\b(either|or)\s*\{?\s*$/.test(sources.lines(arm[0])[above - 1] ?? '');
    return { line: opensArm ? above : arm[1], text };
}

/** Returns the last line before `span` that is not a comment. */
function lineAbove(sources: Sources, [source, first]: Span): number {
    let line = first - 1;
    while (/^\s*\\\*/.test(sources.lines(source)[line - 1] ?? '')) line -= 1;
    return line;
}

/** Groups the markers by the definition that contains them. Mapping macros come last, since they are the environment. */
function partsOf(sources: Sources, body: Span | undefined, markers: Marker[]): Part[] {
    const parts = new Map<string, Part>();
    if (body) {
        const isFolded =
            body[3] - body[1] >= MAX_UNFOLDED_LINES &&
            markers.some(({ span, kind }) => kind !== 'transfer' && contains(body, span));
        parts.set('body', {
            source: body[0],
            ranges: [[body[1], isFolded ? body[1] + 1 : sources.endOfSection(body)]],
        });
    }
    for (const marker of markers) {
        const { span, note, isFocus } = marker;
        const isInBody = contains(body, span);
        const definition = isInBody ? undefined : sources.definition(span);
        const key = isInBody ? 'body' : `${span[0]} ${definition?.line ?? span[1]}`;
        const part: Part = parts.get(key) ?? { source: span[0], heading: definition?.heading, ranges: [] };
        parts.set(key, part);
        part.hasFocus ||= isFocus;
        part.ranges.push(rangeOf(sources, marker));
        if (note) part.ranges.push([note.line, note.line]);
        if (definition && !isMapping(part)) {
            const isShort = span[3] - definition.line < MAX_UNFOLDED_LINES;
            part.ranges.push([definition.line, isShort ? span[3] : definition.line]);
        }
    }
    return [...parts.values()].sort((a, b) => Number(isMapping(a)) - Number(isMapping(b)));
}

function isMapping({ heading }: { heading?: string }): boolean {
    return heading?.startsWith('mapping') ?? false;
}

/** Returns a marker's lines, with the comments above them and the line that opens their block. */
function rangeOf(sources: Sources, { span, kind }: Marker): Range {
    const [, first, , last] = span;
    return [lineAbove(sources, span), kind === 'entered' && last - first >= MAX_UNFOLDED_LINES ? first : last];
}
