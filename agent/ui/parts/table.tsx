/** A table. On a phone, each row is laid out on several lines, so that no column is out of view. */
import type { ComponentChildren } from 'preact';
import { groupsIn } from '../text/groups.ts';
import { usePaged } from './pager.tsx';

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
  /** Returns the label `group` of a row. If any row has one, the rows get headings. */
  readonly groupOf?: (item: Item) => string | undefined;
}

export function Table<Item>({ rows, keyOf, columns, layout, groupOf }: TableProps<Item>) {
  const { shown, more } = usePaged(rows);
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
        {groupsIn(shown, groupOf).map(([group, members], _, all) => (
          <tbody key={group}>
            {(group !== '' || all.length > 1) && (
              <tr class="heading">
                <th scope="rowgroup" colSpan={Object.keys(columns).length}>
                  {group || 'No group'}
                </th>
              </tr>
            )}
            {members.map((row) => (
              <tr key={keyOf(row)}>
                {Object.entries(columns).map(([name, cell]) => (
                  <td key={name} data-column={name}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        ))}
      </table>
      {more}
    </>
  );
}
