// The program that shows the page: a browser, or the VS Code extension.

declare const acquireVsCodeApi: (() => { postMessage(message: unknown): void }) | undefined;

const editor = typeof acquireVsCodeApi === 'function' ? acquireVsCodeApi() : undefined;

/** The functions that wait for the extension's replies, by the ids of their requests. */
const waiting = new Map<unknown, (reply: unknown) => void>();
let requestCount = 0;
if (editor) {
    window.addEventListener('message', ({ data }: MessageEvent<{ id?: unknown; reply?: unknown } | null>) => {
        waiting.get(data?.id)?.(data?.reply);
        waiting.delete(data?.id);
    });
}

/** Sends a request to `mpcal-build explore`. A webview cannot reach that server, so the extension relays the request. */
export async function post(request: object): Promise<unknown> {
    const body = JSON.stringify(request);
    if (editor) {
        const id = (requestCount += 1);
        editor.postMessage({ type: 'call', id, body });
        return new Promise((resolve) => waiting.set(id, resolve));
    }
    const token = new URLSearchParams(location.search).get('token') ?? '';
    const headers = { 'Content-Type': 'application/json', 'X-Mpcal-Token': token };
    return (await fetch('/api', { method: 'POST', headers, body })).json();
}

/** Offers the reader a file. A webview cannot download, so the extension asks where to save it. */
export function save(name: string, type: string, text: string): void {
    if (editor) {
        editor.postMessage({ type: 'save', name, text });
        return;
    }
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text], { type }));
    link.download = name;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
