// The source of a step: its critical section or action, then the macros in which it took a branch.

import type { Span, Step } from '../run/document';
import { contains, type Sources } from '../run/sources';
import { Excerpt, type Marker, type Range } from './Excerpt';
import { Limited } from './Limited';

/** A longer critical section, macro or branch is folded to the branches that were taken inside it. */
const MAX_UNFOLDED_LINES = 24;
const MAX_BRANCHES = 200;

interface Part {
    source: number;
    heading?: string;
    ranges: Range[];
    hasCulprit?: boolean;
}

export function Source({ sources, step }: { sources: Sources; step: Step }) {
    const markers = markersOf(sources, step);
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
    const failing = parts.flatMap(({ hasCulprit }, position) => (hasCulprit ? [position] : []));
    return (
        <ul>
            <Limited count={parts.length} item={excerpt} batch={8} pinned={failing} />
        </ul>
    );
}

function markersOf(sources: Sources, step: Step): Marker[] {
    const branches = (step.branches ?? []).slice(0, MAX_BRANCHES).flatMap(({ span: id, text }) => {
        const span = sources.span(id);
        return span ? [{ span, note: text }] : [];
    });
    const markers = branches.map((branch): Marker => {
        // The span of a `with` is its binding, which excludes no code.
        const isInside = ({ span, note }: typeof branch) =>
            !note.startsWith('with ') && contains(branch.span, span) && !contains(span, branch.span);
        return { ...branch, kind: branches.some(isInside) ? 'entered' : 'taken' };
    });
    const culprit = sources.span(step.span);
    if (culprit)
        markers.push({ span: culprit, kind: 'culprit', note: step.kind === 'failed' ? 'failed here' : 'blocked here' });
    return markers;
}

/** Groups the markers by the definition that contains them. Mapping macros come last, since they are the environment. */
function partsOf(sources: Sources, body: Span | undefined, markers: Marker[]): Part[] {
    const parts = new Map<string, Part>();
    if (body) {
        const isFolded = body[3] - body[1] >= MAX_UNFOLDED_LINES && markers.some(({ span }) => contains(body, span));
        parts.set('body', {
            source: body[0],
            ranges: [[body[1], isFolded ? body[1] + 1 : sources.endOfSection(body)]],
        });
    }
    for (const marker of markers) {
        const { span, kind } = marker;
        const isInBody = contains(body, span);
        const definition = isInBody ? undefined : sources.definition(span);
        const key = isInBody ? 'body' : `${span[0]} ${definition?.line ?? span[1]}`;
        const part: Part = parts.get(key) ?? { source: span[0], heading: definition?.heading, ranges: [] };
        parts.set(key, part);
        part.hasCulprit ||= kind === 'culprit';
        part.ranges.push(rangeOf(sources, marker));
        if (definition && !isMapping(part)) {
            const isShort = span[3] - definition.line < MAX_UNFOLDED_LINES;
            part.ranges.push([definition.line, isShort ? span[3] : definition.line]);
        }
    }
    return [...parts.values()].sort((a, b) => Number(isMapping(a)) - Number(isMapping(b)));
}

function isMapping({ heading }: Part): boolean {
    return heading?.startsWith('mapping') ?? false;
}

/** Returns a marker's lines, with the comments above them and the line that opens their block. */
function rangeOf(sources: Sources, { span: [source, first, , last], kind }: Marker): Range {
    const lines = sources.lines(source);
    let top = first;
    while (/^\s*\\\*/.test(lines[top - 2] ?? '')) top -= 1;
    return [top - 1, kind === 'entered' && last - first >= MAX_UNFOLDED_LINES ? first : last];
}
