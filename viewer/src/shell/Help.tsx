// The dialog that lists the keyboard shortcuts.

import type { Ref } from 'preact';

import type { Shortcut } from './keys';

const ARROWS = new Map([
    ['ArrowDown', '↓'],
    ['ArrowUp', '↑'],
    ['ArrowLeft', '←'],
    ['ArrowRight', '→'],
]);

export function Help({ dialog, shortcuts }: { dialog: Ref<HTMLDialogElement>; shortcuts: Shortcut[] }) {
    return (
        <dialog ref={dialog} aria-labelledby="help-title">
            <h2 id="help-title">Keyboard shortcuts</h2>
            <table>
                {shortcuts.map(({ keys, description }) => (
                    <tr>
                        <th scope="row">
                            {keys.map((key) => (
                                <kbd>{ARROWS.get(key) ?? key}</kbd>
                            ))}
                        </th>
                        <td>{description}</td>
                    </tr>
                ))}
            </table>
            <button onClick={({ currentTarget }) => currentTarget.closest('dialog')?.close()}>Close</button>
        </dialog>
    );
}
