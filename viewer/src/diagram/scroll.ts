// Virtual scrolling: only the rows near the viewport exist in the document.
//
// Browsers limit the height of an element. Beyond `MAX_HEIGHT`, one pixel of the scroll bar stands for several pixels of
// rows.

import type { RefObject } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

import { ROW_HEIGHT } from './geometry';

const MAX_HEIGHT = 8_000_000;
const OVERSCAN_ROWS = 6;
/** The height of the lanes' names, which stay at the top of the viewport. */
export const HEADING_HEIGHT = 34;

interface Window {
    /** The rows to render, excluding `end`. */
    first: number;
    end: number;
    /** The position of row `first` in the scrolled content, and the size of that content. */
    top: number;
    height: number;
    viewportWidth: number;
}

/** Returns the rows to render in `scroller`, and scrolls to the row `selected` whenever it changes. */
export function useWindow(scroller: RefObject<HTMLElement | null>, rowCount: number, selected: number): Window {
    const [scrollTop, setScrollTop] = useState(0);
    const [[viewportWidth, viewportHeight], setSize] = useState([0, 0]);
    const total = rowCount * ROW_HEIGHT;
    const height = Math.min(total, MAX_HEIGHT);
    const scale = total > height ? (total - viewportHeight) / (height - viewportHeight) : 1;

    useLayoutEffect(() => {
        const element = scroller.current;
        if (!element) return undefined;
        const measure = () =>
            setSize([element.clientWidth, Math.max(ROW_HEIGHT, element.clientHeight - HEADING_HEIGHT)]);
        const follow = () => setScrollTop(element.scrollTop);
        const observer = new ResizeObserver(measure);
        observer.observe(element);
        element.addEventListener('scroll', follow);
        measure();
        return () => {
            observer.disconnect();
            element.removeEventListener('scroll', follow);
        };
    }, [scroller]);

    useLayoutEffect(() => {
        const element = scroller.current;
        if (!element || viewportHeight === 0) return;
        const [offset, y] = [element.scrollTop * scale, selected * ROW_HEIGHT];
        const nearest = Math.min(y, Math.max(offset, y + ROW_HEIGHT - viewportHeight));
        // After a jump, the reader needs the steps on both sides.
        const target = Math.abs(nearest - offset) > 2 * ROW_HEIGHT ? y - viewportHeight / 2 : nearest;
        if (nearest !== offset) element.scrollTop = target / scale;
        setScrollTop(element.scrollTop);
    }, [scroller, selected, rowCount, scale, viewportHeight]);

    const position = Math.max(0, Math.min(scrollTop, height - viewportHeight));
    const offset = position * scale;
    const first = Math.max(0, Math.floor(offset / ROW_HEIGHT) - OVERSCAN_ROWS);
    const end = Math.min(rowCount, Math.ceil((offset + viewportHeight) / ROW_HEIGHT) + OVERSCAN_ROWS);
    return { first, end, top: position - offset + first * ROW_HEIGHT, height, viewportWidth };
}
