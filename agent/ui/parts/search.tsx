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
}

/** The search finds the other values. */
const optionsMax = 300;

export function Choice({ name, label, none, prefix = '', options }: ChoiceProps) {
  // The value of a shared address is offered even if no row has it any more.
  const offered = [...new Set([...options.slice(0, optionsMax), query(name)])].filter(Boolean);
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
    </select>
  );
}

/** True if every word of the search is in one of the texts, and the status is the selected one. */
export function matchesSearch(texts: readonly string[], status: string): boolean {
  const wanted = query('status');
  if (wanted !== '' && wanted !== status) return false;
  const words = query('q').toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return true;
  const all = texts.join('\n').toLowerCase();
  return words.every((word) => all.includes(word));
}
