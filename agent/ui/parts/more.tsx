/** A long list, one page at a time, so that thousands of rows do not slow down the browser. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export function useMore<Item>(
  items: readonly Item[],
  pageRows = 100,
): { shown: readonly Item[]; more: ComponentChildren } {
  const [count, setCount] = useState(pageRows);
  const left = items.length - count;
  const more =
    left <= 0 ? null : (
      <p class="more">
        <button type="button" onClick={() => setCount(count + pageRows)}>
          Show {Math.min(pageRows, left)} more
        </button>{' '}
        {left} of {items.length} are not shown.
      </p>
    );
  return { shown: items.slice(0, count), more };
}
