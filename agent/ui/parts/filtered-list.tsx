/** A list with search, filters and groups. The worst rows are first. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ListPage } from '../../../proto/schema/lists.ts';
import { nodeKinds } from '../../../proto/schema/node-kind.ts';
import { kindTitles } from '../../api/text/report.ts';
import { type Params, withParams } from '../data/api.ts';
import { type Rows, useList } from '../data/lists.ts';
import { usePolled } from '../data/polled.ts';
import { query } from '../route.ts';
import { usePager } from './pager.tsx';
import { Choice, SearchBar, searchParams } from './search.tsx';
import { Status } from './status.tsx';

const pageRows = 100;
/** Each open group needs a request of its own. The worst groups are first. */
const openGroupsMax = 6;
const choicesEveryMs = 60_000;

interface Props<Name extends keyof Rows> {
  readonly list: Name;
  table(rows: readonly Rows[Name][]): ComponentChildren;
}

interface PageProps {
  readonly title: string;
  /** Query parameters that the user cannot change. */
  readonly fixed?: Params;
  /** Shown instead of the search if the list has no rows at all. */
  readonly empty?: ComponentChildren;
  /** Shown below the title. */
  readonly actions?: ComponentChildren;
  /** Returns a text such as `9 hosts`. */
  countOf(count: number): string;
}

export function FilteredList<Name extends keyof Rows>({
  title,
  fixed = {},
  empty,
  actions,
  countOf,
  ...props
}: Props<Name> & PageProps) {
  // The tables of nodes and checks always have the headings of the label `group`.
  const isChoice = (key: string) => key !== 'group' || props.list === 'services';
  const params = {
    ...searchParams(),
    kind: query('kind'),
    tag: query('tag'),
    label: query('label'),
    group: isChoice(query('group')) ? query('group') : '',
    output: 0,
    ...fixed,
  };
  const pager = usePager(pageRows, JSON.stringify(params));
  const found = useList(props.list, { ...params, ...pager.page });
  const choicesPath = withParams(`/v1/lists/${props.list}`, { kind: fixed.kind, limit: 0, choices: true });
  const [choices] = usePolled<ListPage<never>>(choicesPath, choicesEveryMs);
  const { Tags, Labels, LabelKeys } = (typeof choices === 'object' && choices.Choices) || {};
  const keys = [...(Tags?.Count ? ['tag'] : []), ...(LabelKeys?.Values ?? [])].filter(isChoice);
  if (found?.Total === 0 && empty) {
    return (
      <>
        <h1 tabIndex={-1}>{title}</h1>
        {actions}
        <p>{empty}</p>
      </>
    );
  }
  return (
    <>
      <h1 tabIndex={-1}>{title}</h1>
      {actions}
      <SearchBar what={title.toLowerCase()} statuses={found?.Statuses.map((each) => each.Status) ?? []}>
        {props.list !== 'services' && !fixed.kind && (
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
          none="Group by …"
          prefix="Group by "
          options={keys}
          count={LabelKeys?.Count}
        />
      </SearchBar>
      <p class="quiet" role="status">
        {found === undefined ? 'Loading …' : matchingText(found, countOf(found.Total))}
      </p>
      {found !== undefined && found.Rows.length > 0 && props.table(found.Rows)}
      {found?.Groups.map((group, at) => (
        <Group
          key={group.Name}
          startsOpen={at < openGroupsMax}
          group={group}
          params={{ ...params, 'in-group': group.Name }}
          {...props}
        />
      ))}
      {pager.buttons(params.group === '' ? found?.Matching : found?.GroupCount)}
    </>
  );
}

/**
 * Returns `9 nodes` or `2 of 9 nodes match`. A bare `9 of 9` would be read as the number of healthy nodes.
 */
function matchingText({ Matching, Total }: ListPage<unknown>, all: string): string {
  return Matching === Total ? all : `${Matching.toLocaleString('en')} of ${all} match`;
}

function Group<Name extends keyof Rows>({
  group,
  startsOpen,
  ...props
}: Props<Name> & { group: ListPage<never>['Groups'][number]; startsOpen: boolean; params: Params }) {
  const [isOpen, setOpen] = useState(startsOpen);
  return (
    <details class="group" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <Status status={group.Status} short /> <b>{group.Name.replace(/^group=/, '')}</b>{' '}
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
      {found !== undefined && props.table(found.Rows)}
      {pager.buttons(found?.Matching)}
    </>
  );
}
