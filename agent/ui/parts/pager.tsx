/** A list that the servers send one page at a time. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export interface Pager {
  /** The query parameters that request the current page. */
  readonly page: { readonly offset: number; readonly limit: number };
  /**
   * Renders the Previous and Next buttons for a list of `count` rows. Returns null if all rows fit on one
   * page, or while `count` is unknown.
   */
  buttons(count: number | undefined): ComponentChildren;
}

/**
 * Keeps the paging state of a list with `limit` rows per page. It returns to the first page when `selection`
 * changes.
 */
export function usePager(limit: number, selection = ''): Pager {
  const [chosen, choose] = useState({ selection, offset: 0 });
  const offset = chosen.selection === selection ? chosen.offset : 0;
  const goTo = (next: number) => choose({ selection, offset: Math.max(0, next) });
  const buttons = (count: number | undefined) => {
    if (count === undefined || (offset === 0 && count <= limit)) return null;
    // If the list has shrunk, go to its last page. An empty page would look as if the whole list were empty.
    if (offset >= count) goTo((Math.ceil(count / limit) - 1) * limit);
    return (
      <p class="more">
        <PageButton isDisabled={offset === 0} turn={() => goTo(offset - limit)}>
          Previous
        </PageButton>{' '}
        <PageButton isDisabled={offset + limit >= count} turn={() => goTo(offset + limit)}>
          Next
        </PageButton>{' '}
        {(offset + 1).toLocaleString()} to {Math.min(count, offset + limit).toLocaleString()} of{' '}
        {count.toLocaleString()} are shown.
      </p>
    );
  };
  return { page: { offset, limit }, buttons };
}

interface PageButtonProps {
  readonly isDisabled: boolean;
  readonly children: ComponentChildren;
  turn(): void;
}

/** A button in the paragraph below a list. It shows another page of that list, from its first row. */
export function PageButton({ isDisabled, turn, children }: PageButtonProps) {
  const press = (button: HTMLElement) => {
    const section = button.closest('p')!.parentElement!;
    if (section.getBoundingClientRect().top < 0) section.scrollIntoView();
    turn();
  };
  return (
    <button type="button" disabled={isDisabled} onClick={(event) => press(event.currentTarget)}>
      {children}
    </button>
  );
}

/** Pages a list that the page has as a whole, so that thousands of rows do not slow down the browser. */
export function usePaged<Item>(items: readonly Item[]) {
  const { page, buttons } = usePager(100);
  return { shown: items.slice(page.offset, page.offset + page.limit), more: buttons(items.length) };
}
