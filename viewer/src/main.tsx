// The entry point: reads the run document from the page and shows it.

import { render } from 'preact';
import { useErrorBoundary, useMemo } from 'preact/hooks';

import type { RunDocument } from './run/document';
import { Run } from './run/run';
import { App } from './shell/App';

function EmbeddedRun() {
    const run = useMemo(
        () => new Run(JSON.parse(document.getElementById('run')?.textContent ?? '') as RunDocument),
        [],
    );
    return <App initial={run} />;
}

function Page() {
    const [error] = useErrorBoundary() as [unknown, unknown];
    if (!error) return <EmbeddedRun />;
    return (
        <p role="alert" class="problem">
            This run cannot be shown: {error instanceof Error ? error.message : 'unknown error'}
        </p>
    );
}

render(<Page />, document.getElementById('app') ?? document.body);
