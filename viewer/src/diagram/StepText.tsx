// A step's summary as two lines.

import { fitEffects, type Summary } from '../run/summary';

/** `room` is the number of characters that the second line can hold. */
export function StepText({ summary, colour, room = Infinity }: { summary: Summary; colour: string; room?: number }) {
    const { process, name, caption, tags, effects } = summary;
    return (
        <span class="step-text">
            <span class="headline">
                {tags.map((tag) => (
                    <>
                        <span class="tag" data-tag={tag}>
                            {tag}
                        </span>{' '}
                    </>
                ))}
                <b style={{ color: colour }}>{process ?? name}</b> {process !== undefined && name}{' '}
                {caption && <span class="caption">{caption}</span>}
            </span>{' '}
            <code class="effects" title={effects.join('\n')}>
                {fitEffects(summary, room)}
            </code>
        </span>
    );
}
