// The messages that a step receives, sends and loses, with links to their other ends.

import type { Message } from '../run/document';
import type { Run } from '../run/run';
import { printable } from '../run/value';
import { Limited } from './Limited';
import { Tree } from './Tree';

export function Traffic({ run, step, select }: { run: Run; step: number; select: (step: number) => void }) {
    const link = (verb: string, target: number) => (
        <button class="link" onClick={() => select(target)}>
            {verb} in step {target + 1}
        </button>
    );
    const otherEnd = ({ from, sent, received, lost }: Message) => {
        if (sent === undefined) return from === undefined ? 'sender unknown' : 'in transit from the start';
        if (sent !== step) return link('sent', sent);
        if (received !== undefined) return link('received', received);
        if (lost === undefined) return run.pendingText;
        if (lost !== step) return link('lost', lost);
        return run.isLogged
            ? 'never arrives: a later message to the same recipient got through, but this one did not'
            : 'never arrives: the network lost it, or had no room for it';
    };
    const messages = run.messagesAt(step);
    const entry = (position: number) => {
        const message = messages[position];
        if (!message) return null;
        const isSent = message.sent === step;
        const peer = run.laneName(isSent ? message.to : message.from);
        return (
            <li>
                {isSent ? 'Sends' : message.received === step ? 'Receives' : 'Loses'}{' '}
                <code>{printable(message.label)}</code>
                {peer !== undefined && ` ${isSent ? 'to' : 'from'} ${peer}`}{' '}
                <span class="other-end">({otherEnd(message)})</span>
                {message.value !== undefined && (
                    <ul class="tree">
                        <Tree name={message.channel ?? ''} value={message.value} />
                    </ul>
                )}
            </li>
        );
    };
    return (
        <ul class="traffic">
            <Limited count={messages.length} item={entry} />
        </ul>
    );
}
