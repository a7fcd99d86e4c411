// A step's summary as two lines.

import type { Summary } from '../run/summary';

export function StepText({ summary, colour }: { summary: Summary; colour: string }) {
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
                {effects.join(', ')}
            </code>
        </span>
    );
}
