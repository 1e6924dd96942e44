/**
 * The search field and filters of a list. Their values are kept in the page's URL, so that a link can share
 * them.
 */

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
        placeholder="Search"
        value={query('q')}
        onInput={(event) => setQuery('q', event.currentTarget.value)}
      />
      <Choice
        name="status"
        label="Status"
        none="Any status"
        options={statuses}
        titles={{ shutdown: 'shut down' }}
      />
      {children}
    </search>
  );
}

interface ChoiceProps {
  /** Name of the URL parameter that holds the selected value. */
  readonly name: string;
  readonly label: string;
  readonly none: string;
  /** Text before each option. */
  readonly prefix?: string;
  readonly options: readonly string[];
  /** The text to show for an option, if it is not the option itself. */
  readonly titles?: Readonly<Record<string, string>>;
  /** Total number of values, if `options` has only the first few. */
  readonly count?: number | undefined;
  /** How to select one of the others. */
  readonly advice?: string;
}

export function Choice({ name, label, none, options, ...props }: ChoiceProps) {
  const { prefix = '', titles = {}, count = 0, advice = 'use the search' } = props;
  // Always offer the value from the URL, even if no row has it any more, as can happen with a shared link.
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
          {Object.hasOwn(titles, option) ? titles[option] : option}
        </option>
      ))}
      {count > options.length && (
        <option disabled>
          … and {count - options.length} more: {advice}
        </option>
      )}
    </select>
  );
}

/** Returns the search bar's current values as query parameters for an API request. */
export function searchParams(): { readonly q: string; readonly status: string } {
  return { q: query('q'), status: query('status') };
}
