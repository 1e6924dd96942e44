/** The search and the filters of a list. They are in the address of the page, so that they can be shared. */

import type { ComponentChildren } from 'preact';
import { query, setQuery } from '../route.ts';

export function SearchBar({
  what,
  statuses,
  children,
}: {
  what: string;
  children?: ComponentChildren;
  statuses: readonly string[];
}) {
  return (
    <search class="search">
      <input
        type="search"
        aria-label={`Search ${what}`}
        placeholder={`Search ${what}`}
        value={query('q')}
        onInput={(event) => setQuery('q', event.currentTarget.value)}
      />
      <Choice name="status" label="Status" none="Any status" options={statuses} />
      {children}
    </search>
  );
}

interface ChoiceProps {
  /** Of the parameter in the address. */
  readonly name: string;
  readonly label: string;
  readonly none: string;
  /** Text before each option. */
  readonly prefix?: string;
  readonly options: readonly string[];
  /** Of all values, if `options` has only the first ones. */
  readonly count?: number | undefined;
}

export function Choice({ name, label, none, prefix = '', options, count = 0 }: ChoiceProps) {
  // The value of a shared address is offered even if no row has it any more.
  const offered = [...new Set([...options, query(name)])].filter(Boolean);
  if (offered.length === 0) return null;
  return (
    <select
      aria-label={label}
      value={query(name)}
      onChange={(event) => setQuery(name, event.currentTarget.value)}
    >
      <option value="">{none}</option>
      {offered.map((option) => (
        <option key={option} value={option}>
          {prefix}
          {option}
        </option>
      ))}
      {count > options.length && (
        <option disabled>… and {count - options.length} more: use the search</option>
      )}
    </select>
  );
}

/** What the search bar selects, as parameters of a request. */
export function searchParams(): { readonly q: string; readonly status: string } {
  return { q: query('q'), status: query('status') };
}
