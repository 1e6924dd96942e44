/** A list that the servers send one page at a time. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export interface Pager {
  /** Parameters of the request. */
  readonly page: { readonly offset: number; readonly limit: number };
  /** Says which of `count` rows are shown, unless that is all of them. Null while `count` is unknown. */
  buttons(count: number | undefined): ComponentChildren;
}

/** Returns to the first page when `selection` changes. */
export function usePager(limit: number, selection = ''): Pager {
  const [chosen, choose] = useState({ selection, offset: 0 });
  const offset = chosen.selection === selection ? chosen.offset : 0;
  const goTo = (next: number) => choose({ selection, offset: Math.max(0, next) });
  const buttons = (count: number | undefined) => {
    if (count === undefined || (offset === 0 && count <= limit)) return null;
    // The list has become shorter, and an empty page would look as if nothing were in it.
    if (offset >= count) goTo((Math.ceil(count / limit) - 1) * limit);
    return (
      <p class="more">
        <button type="button" disabled={offset === 0} onClick={() => goTo(offset - limit)}>
          Previous
        </button>{' '}
        <button type="button" disabled={offset + limit >= count} onClick={() => goTo(offset + limit)}>
          Next
        </button>{' '}
        {(offset + 1).toLocaleString()} to {Math.min(count, offset + limit).toLocaleString()} of{' '}
        {count.toLocaleString()} are shown.
      </p>
    );
  };
  return { page: { offset, limit }, buttons };
}
