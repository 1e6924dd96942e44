/** A table. On a phone, each row is laid out on several lines, so that no column is out of view. */
import type { ComponentChildren } from 'preact';
import { useMore } from './more.tsx';

/**
 * The content of each cell, by the heading of its column. The first two columns are the status and the name.
 */
export type Columns<Item> = Readonly<Record<string, (item: Item) => ComponentChildren>>;

export interface TableProps<Item> {
  readonly rows: readonly Item[];
  readonly keyOf: (item: Item) => string;
  readonly columns: Columns<Item>;
  /** CSS classes for another layout than the default. */
  readonly layout?: string;
}

export function Table<Item>({ rows, keyOf, columns, layout }: TableProps<Item>) {
  const { shown, more } = useMore(rows);
  return (
    <>
      <table class={layout}>
        <thead>
          <tr>
            {Object.keys(columns).map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={keyOf(row)}>
              {Object.entries(columns).map(([name, cell]) => (
                <td key={name} data-column={name}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {more}
    </>
  );
}
