// The program that shows the page: a browser, or the VS Code extension.

declare const acquireVsCodeApi: (() => { postMessage(message: unknown): void }) | undefined;

const editor = typeof acquireVsCodeApi === 'function' ? acquireVsCodeApi() : undefined;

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
