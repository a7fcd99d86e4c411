// An expression, evaluated in the selected state. It is evaluated again whenever that state changes.

import { useEffect, useState } from 'preact/hooks';

import { Tree } from '../inspector/Tree';
import type { Evaluation, Session } from './session';

export function Evaluator({ session, step }: { session: Session; step: number }) {
    const [expression, setExpression] = useState('');
    const [result, setResult] = useState<Evaluation>();
    useEffect(() => {
        let isCurrent = true;
        setResult(undefined);
        if (expression) {
            void session.evaluate(step, expression).then((evaluation) => {
                if (isCurrent) setResult(evaluation);
            });
        }
        return () => (isCurrent = false);
    }, [expression, step, session.live.revision]);
    return (
        <div class="evaluator">
            <input
                type="text"
                aria-label="Expression"
                placeholder={`Evaluate a TLA+ expression in the state of step ${step + 1}, and press Enter`}
                spellcheck={false}
                onKeyDown={({ key, currentTarget }) => {
                    if (key === 'Enter') setExpression(currentTarget.value.trim());
                }}
            />
            <div role="status" aria-label="Value">
                {result &&
                    ('error' in result ? (
                        <pre class="problem">{result.error}</pre>
                    ) : (
                        <ul class="tree">
                            <Tree name={`${expression} =`} value={result.value} isOpen />
                        </ul>
                    ))}
            </div>
        </div>
    );
}
