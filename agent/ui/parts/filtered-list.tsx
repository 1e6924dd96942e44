/** A list with search, filters and groups. The worst rows are first. */
import { useState } from 'preact/hooks';
import { distinct, groupRows, type Row } from '../data/rows.ts';
import { worstFirst } from '../data/statuses.ts';
import { query } from '../route.ts';
import { useMore } from './more.tsx';
import { Choice, matchesSearch, SearchBar } from './search.tsx';
import { Status, toneOf } from './status.tsx';
import { Table, type TableProps } from './table.tsx';

export function FilteredList<Item extends Row>({
  title,
  rows,
  keyOf,
  columns,
}: TableProps<Item> & { title: string }) {
  const found = worstFirst(rows.filter(matchesFilters));
  const tags = distinct(rows.flatMap((row) => row.tags));
  const labels = distinct(rows.flatMap((row) => row.labels));
  const keys = [
    ...(tags.length > 0 ? ['tag'] : []),
    ...distinct(labels.map((label) => label.split('=')[0]!)),
  ];
  const by = query('group');
  const { shown: groups, more } = useMore(by === '' ? [] : groupRows(found, by));
  const table = { keyOf, columns: { Status: ({ status }: Item) => <Status status={status} />, ...columns } };
  return (
    <>
      <h1 tabIndex={-1}>{title}</h1>
      <SearchBar what={title.toLowerCase()} statuses={distinct(rows.map(({ status }) => status))}>
        <Choice name="tag" label="Tag" none="Any tag" options={tags} />
        <Choice name="label" label="Label" none="Any label" options={labels} />
        <Choice name="group" label="Group by" none="No groups" prefix="Group by " options={keys} />
      </SearchBar>
      <p class="quiet" role="status">
        {found.length.toLocaleString()} of {rows.length.toLocaleString()}
      </p>
      {by === '' && found.length > 0 && <Table rows={found} {...table} />}
      {groups.map(([name, members]) => (
        <Group key={name} name={name} rows={members} {...table} />
      ))}
      {more}
    </>
  );
}

function matchesFilters({ texts, tags, labels, status }: Row): boolean {
  const has = (name: string, values: readonly string[]) => query(name) === '' || values.includes(query(name));
  return has('tag', tags) && has('label', labels) && matchesSearch([...texts, ...tags, ...labels], status);
}

function Group<Item extends Row>({ name, ...table }: TableProps<Item> & { name: string }) {
  const [isOpen, setOpen] = useState(false);
  const { rows } = table;
  return (
    <details class="group" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <Status status={rows[0]!.status} short /> <b>{name}</b>{' '}
        <span class="quiet">
          {rows.filter(({ status }) => toneOf(status) === 'good').length} of {rows.length} passing
        </span>
      </summary>
      {isOpen && <Table {...table} />}
    </details>
  );
}
