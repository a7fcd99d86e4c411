// The meaning of the marks that occur in a run's diagram.

import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';

import type { Run } from '../run/run';
import type { Palette } from '../shell/theme';
import type { Arrow } from './arrows';
import { Bolt } from './Faults';
import { Line } from './Messages';

export function Legend({ run, palette }: { run: Run; palette: Palette }) {
    const entries = useMemo(() => {
        const { messages, faults } = run;
        const arrow = (fate: Arrow['fate'], colour: string) => (
            <Line
                arrow={{ fate, message: { label: '' }, from: { x: 0, y: 12 }, to: { x: 24, y: 12 } }}
                colour={colour}
                width={1.3}
            />
        );
        const band = <rect x={8} y={3} width={18} height={18} fill={palette.warning} fill-opacity={0.3} />;
        const all: [boolean, ComponentChildren, string][] = [
            [
                messages.some(({ received }) => received !== undefined),
                arrow('received', palette.text),
                'message, from send to receive',
            ],
            [
                messages.some(({ received, lost }) => (received ?? lost) === undefined),
                arrow('pending', palette.text),
                run.pendingText,
            ],
            [messages.some(({ lost }) => lost !== undefined), arrow('lost', palette.danger), 'lost, never arrives'],
            [faults.some(({ kind }) => kind === 'crash'), <Bolt x={20} y={12} colour={palette.danger} />, 'crash'],
            [faults.some(({ kind }) => kind !== 'crash'), band, 'partition or other fault'],
        ];
        return all.filter(([occurs]) => occurs);
    }, [run, palette]);
    const cycle = run.cycleText();
    return (
        <p class="legend">
            {cycle && <span class="cycle">↻ {cycle}</span>}
            {entries.map(([, mark, text]) => (
                <span>
                    <svg width={34} height={24} aria-hidden="true">
                        {mark}
                    </svg>
                    {text}
                </span>
            ))}
            <span>Time runs downwards. Select a step to see its source and state.</span>
        </p>
    );
}
