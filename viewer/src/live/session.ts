// The connection to `mpcal-build explore`, which serves the page and computes its steps.

import { useEffect, useRef, useState } from 'preact/hooks';

import type { Live, RunDocument, Value } from '../run/document';
import { Run } from '../run/run';
import { post } from '../shell/host';

export type Evaluation = { value: Value } | { error: string };

export interface Session {
    live: Live;
    /** The reason why the last request failed. */
    problem?: string;
    /** `true` while the server takes or undoes a step. Further steps are ignored until it has answered. */
    isBusy: boolean;
    take: (choice: number) => void;
    /** Discards the steps after `step`. */
    back: (step: number) => void;
    undo: () => void;
    evaluate: (step: number, expression: string) => Promise<Evaluation>;
}

interface Request {
    op: 'take' | 'back' | 'poll';
    choice?: number;
    step?: number;
}

const POLL_INTERVAL_MS = 500;
const UNREACHABLE = 'The server does not answer. Is `mpcal-build explore` still running?';

async function call<T>(request: object): Promise<T | { error: string }> {
    const reply = await post(request).catch(() => undefined);
    return (reply as T | undefined) ?? { error: UNREACHABLE };
}

/** Returns the session of a live run, or `undefined` for a saved one, which never uses the network. */
export function useSession(run: Run, replace: (run: Run) => void): Session | undefined {
    // The reader may have saved a live page as a file.
    const live = location.protocol === 'file:' ? undefined : run.document.live;
    const [problem, setProblem] = useState<string>();
    const [isBusy, setBusy] = useState(false);
    const revision = useRef(live?.revision);

    const send = async (request: Request, basis: number | undefined) => {
        const reply = await call<RunDocument | { unchanged: true }>({ ...request, revision: basis });
        // A reply that another one has overtaken is out of date. If it was not, the next poll repeats it.
        if (basis !== revision.current) return;
        if ('error' in reply) {
            setProblem(reply.error);
        } else if ('unchanged' in reply) {
            setProblem((previous) => (previous === UNREACHABLE ? undefined : previous));
        } else {
            revision.current = reply.live?.revision;
            setProblem(undefined);
            replace(new Run(reply));
        }
    };

    useEffect(() => {
        if (!live) return undefined;
        let isPolling = false;
        const timer = setInterval(() => {
            if (isPolling) return;
            isPolling = true;
            void send({ op: 'poll' }, revision.current).finally(() => (isPolling = false));
        }, POLL_INTERVAL_MS);
        return () => clearInterval(timer);
    }, []);

    if (!live) return undefined;
    const move = (request: Request) => {
        if (isBusy) return;
        setBusy(true);
        void send(request, live.revision).finally(() => setBusy(false));
    };
    const back = (step: number) => move({ op: 'back', step });
    return {
        live,
        problem,
        isBusy,
        take: (choice) => move({ op: 'take', choice }),
        back,
        undo: () => {
            // A failed step has no state, so there is nothing to undo in it.
            const stateCount = run.steps.filter(({ kind }) => kind !== 'failed').length;
            if (stateCount > 0) back(stateCount - 2);
        },
        evaluate: (step, expression) => call<Evaluation>({ op: 'evaluate', step, expression }),
    };
}
