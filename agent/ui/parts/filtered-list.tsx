/** A list with search, filters and groups. The worst rows are first. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ListPage } from '../../../proto/schema/lists.ts';
import { nodeKinds } from '../../../proto/schema/node-kind.ts';
import { countText } from '../../api/text/problems.ts';
import { kindTitles } from '../../api/text/report.ts';
import { type Params, withParams } from '../data/api.ts';
import { type Rows, useList } from '../data/lists.ts';
import { usePolled } from '../data/polled.ts';
import { query } from '../route.ts';
import { usePager } from './pager.tsx';
import { Choice, SearchBar, searchParams } from './search.tsx';
import { Status } from './status.tsx';
import { Table, type TableProps } from './table.tsx';

const pageRows = 100;
const choicesEveryMs = 60_000;

interface Props<Name extends keyof Rows> extends Omit<TableProps<Rows[Name]>, 'rows'> {
  readonly list: Name;
}

export function FilteredList<Name extends keyof Rows>({
  title,
  children,
  ...props
}: Props<Name> & { title: string; children?: ComponentChildren }) {
  const params = {
    ...searchParams(),
    kind: query('kind'),
    tag: query('tag'),
    label: query('label'),
    group: query('group'),
    output: 0,
  };
  const pager = usePager(pageRows, JSON.stringify(params));
  const found = useList(props.list, { ...params, ...pager.page });
  const choicesPath = withParams(`/v1/lists/${props.list}`, { limit: 0, choices: true });
  const [choices] = usePolled<ListPage<never>>(choicesPath, choicesEveryMs);
  const { Tags, Labels, LabelKeys } = (typeof choices === 'object' && choices.Choices) || {};
  const keys = [...(Tags?.Count ? ['tag'] : []), ...(LabelKeys?.Values ?? [])];
  return (
    <>
      <h1 tabIndex={-1}>{title}</h1>
      {children}
      <SearchBar what={title.toLowerCase()} statuses={found?.Statuses.map((each) => each.Status) ?? []}>
        {props.list !== 'services' && (
          <Choice name="kind" label="Kind" none="Any kind" options={nodeKinds} titles={kindTitles} />
        )}
        <Choice name="tag" label="Tag" none="Any tag" options={Tags?.Values ?? []} count={Tags?.Count} />
        <Choice
          name="label"
          label="Label"
          none="Any label"
          options={Labels?.Values ?? []}
          count={Labels?.Count}
        />
        <Choice
          name="group"
          label="Group by"
          none="No groups"
          prefix="Group by "
          options={keys}
          count={LabelKeys?.Count}
        />
      </SearchBar>
      <p class="quiet" role="status">
        {found === undefined ? 'Loading …' : matchingText(found, props.list.slice(0, -1))}
      </p>
      {found !== undefined && found.Rows.length > 0 && <Table rows={found.Rows} {...props} />}
      {found?.Groups.map((group) => (
        <Group key={group.Name} group={group} params={{ ...params, 'in-group': group.Name }} {...props} />
      ))}
      {pager.buttons(params.group === '' ? found?.Matching : found?.GroupCount)}
    </>
  );
}

/**
 * Returns `9 nodes` or `2 of 9 nodes match`. A bare `9 of 9` would be read as the number of healthy nodes.
 */
function matchingText({ Matching, Total }: ListPage<unknown>, noun: string): string {
  const all = countText(Total, noun);
  return Matching === Total ? all : `${Matching.toLocaleString('en')} of ${all} match`;
}

function Group<Name extends keyof Rows>({
  group,
  ...props
}: Props<Name> & { group: ListPage<never>['Groups'][number]; params: Params }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="group" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <Status status={group.Status} short /> <b>{group.Name}</b>{' '}
        <span class="quiet">
          {group.Passing.toLocaleString()} of {group.Count.toLocaleString()} passing
        </span>
      </summary>
      {isOpen && <GroupRows {...props} />}
    </details>
  );
}

function GroupRows<Name extends keyof Rows>({ params, ...props }: Props<Name> & { params: Params }) {
  const pager = usePager(pageRows, JSON.stringify(params));
  const found = useList(props.list, { ...params, ...pager.page });
  return (
    <>
      {found !== undefined && <Table rows={found.Rows} {...props} />}
      {pager.buttons(found?.Matching)}
    </>
  );
}
