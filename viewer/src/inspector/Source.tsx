// The source of a step: its critical section or action, then the branches that it took in macros and elsewhere.

import type { Span, Step } from '../run/document';
import { contains, type Sources } from '../run/sources';
import { Excerpt, type Marker, type Range } from './Excerpt';
import { Limited } from './Limited';

/** A longer critical section is folded to the branches that were taken. */
const MAX_UNFOLDED_LINES = 24;

export function Source({ sources, step }: { sources: Sources; step: Step }) {
    const body = sources.body(step);
    const markers: Marker[] = [];
    for (const { span: id, text } of step.branches ?? []) {
        const span = sources.span(id);
        if (span) markers.push({ span, kind: 'taken', note: text });
    }
    const culprit = sources.span(step.span);
    if (culprit) markers.push({ span: culprit, kind: 'culprit', note: step.kind === 'failed' ? 'failed here' : 'blocked here' });

    const excerpts: { span: Span; ranges: Range[] }[] = [];
    if (body) {
        const inside = markers.filter(({ span }) => contains(body, span));
        const isFolded = inside.length > 0 && body[3] - body[1] >= MAX_UNFOLDED_LINES;
        const ranges = inside.map(({ span }) => withContext(sources, span));
        excerpts.push({ span: body, ranges: [[body[1], isFolded ? body[1] + 1 : body[3]], ...ranges] });
    }
    for (const { span } of markers) {
        if (excerpts.some((excerpt) => contains(excerpt.span, span))) continue;
        const range = withContext(sources, span);
        const near = excerpts.find(({ span: other }) => other !== body && other[0] === span[0] && range[0] <= other[3] + 4 && range[1] >= other[1] - 4);
        if (near) near.ranges.push(range);
        else excerpts.push({ span, ranges: [range] });
    }
    const excerpt = (position: number) => {
        const { span, ranges } = excerpts[position] ?? {};
        return span && ranges && <li key={ranges.join() + span.join()}><Excerpt sources={sources} source={span[0]} ranges={ranges} markers={markers} /></li>;
    };
    const failing = excerpts.flatMap(({ span }, position) => (contains(span, culprit) ? [position] : []));
    return (
        <ul>
            <Limited count={excerpts.length} item={excerpt} batch={8} pinned={failing} />
        </ul>
    );
}

/** Returns a span's lines, with the comments above them and the line that opens their block. */
function withContext(sources: Sources, [source, first, , last]: Span): Range {
    const lines = sources.lines(source);
    while (/^\s*\\\*/.test(lines[first - 2] ?? '')) first -= 1;
    return [first - 1, last];
}
