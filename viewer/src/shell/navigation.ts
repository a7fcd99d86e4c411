// The shortcuts that select another step.

import type { FilteredRun } from '../run/filter';
import { nextMatch } from '../run/search';
import type { Shortcut } from './keys';

const PAGE_ROWS = 15;

export function navigation(
    view: FilteredRun,
    step: number,
    matches: number[],
    select: (step: number) => void,
): Shortcut[] {
    const { run, rows } = view;
    const isSameProcess = (other: number) => run.step(other).lane === run.step(step).lane;
    const messages = run.messagesAt(step);
    const targets: [keys: string[], description: string, target: () => number | undefined][] = [
        [['ArrowDown', 'j'], 'Next step', () => view.move(step, 1)],
        [['ArrowUp', 'k'], 'Previous step', () => view.move(step, -1)],
        [['PageDown'], `${PAGE_ROWS} steps forward`, () => view.move(step, PAGE_ROWS)],
        [['PageUp'], `${PAGE_ROWS} steps back`, () => view.move(step, -PAGE_ROWS)],
        [['Home'], 'First step', () => rows[0]],
        [['End'], 'Last step', () => rows.at(-1)],
        [['J'], 'Next step of the same process', () => rows.find((other) => other > step && isSameProcess(other))],
        [
            ['K'],
            'Previous step of the same process',
            () => rows.findLast((other) => other < step && isSameProcess(other)),
        ],
        [
            ['ArrowLeft'],
            'The step that sent the received message',
            () => messages.find(({ received }) => received === step)?.sent,
        ],
        [
            ['ArrowRight'],
            'The step that receives the sent message',
            () => messages.find(({ sent, received }) => sent === step && received !== undefined)?.received,
        ],
        [['f'], 'The failure', () => run.finalStep],
        [['n'], 'Next match', () => nextMatch(matches, step, 1)],
        [['N'], 'Previous match', () => nextMatch(matches, step, -1)],
    ];
    return targets.map(([keys, description, target]) => ({
        keys,
        description,
        action: () => select(target() ?? step),
    }));
}
