// An expression, evaluated in the selected state. Unless it is slow, it is evaluated again whenever that state changes.

import { useEffect, useRef, useState } from 'preact/hooks';

import { Tree } from '../inspector/Tree';
import type { Evaluation, Session } from './session';

/** The server takes no step while it evaluates, so an expression that takes longer than this waits for the reader. */
const SLOW_MS = 3000;

export function Evaluator({ session, step }: { session: Session; step: number }) {
    // Each press of Enter makes a new query.
    const [query, setQuery] = useState({ expression: '' });
    const [result, setResult] = useState<Evaluation | 'evaluating' | 'paused'>();
    const slowQuery = useRef<typeof query | undefined>(undefined);
    const latest = useRef(Promise.resolve());

    useEffect(() => {
        setResult(query.expression ? 'evaluating' : undefined);
        if (!query.expression) return undefined;

        let isCurrent = true;
        const evaluate = async () => {
            if (slowQuery.current === query) return 'paused';
            const start = performance.now();
            const evaluation = await session.evaluate(step, query.expression);
            if (performance.now() - start > SLOW_MS) slowQuery.current = query;
            return evaluation;
        };
        // Only one evaluation runs at a time, so the states that the reader has passed over cost nothing.
        latest.current = latest.current.then(async () => {
            const evaluation = isCurrent ? await evaluate() : undefined;
            if (isCurrent) setResult(evaluation);
        });
        return () => (isCurrent = false);
    }, [query, step, session.live.revision]);

    return (
        <div class="evaluator">
            <input
                type="text"
                aria-label="Expression"
                placeholder={`Evaluate a TLA+ expression in the state of step ${step + 1}, and press Enter`}
                spellcheck={false}
                onKeyDown={({ key, currentTarget }) => {
                    if (key === 'Enter') setQuery({ expression: currentTarget.value.trim() });
                }}
            />
            <div role="status" aria-label="Value">
                {result === 'evaluating' && <p class="working">Evaluating…</p>}
                {result === 'paused' && (
                    <p class="muted">This expression is slow. Press Enter in its field to evaluate it in this state.</p>
                )}
                {typeof result === 'object' &&
                    ('error' in result ? (
                        <pre class="problem">{result.error}</pre>
                    ) : (
                        <ul class="tree">
                            <Tree name={`${query.expression} =`} value={result.value} isOpen />
                        </ul>
                    ))}
            </div>
        </div>
    );
}
