import type { ComponentChildren } from 'preact';
import type { ListPage } from '../../../proto/schema/lists.ts';
import { usePolled } from '../data/polled.ts';
import type { Field } from './forms.ts';

/** Shows fields under the headings of their sections. */
export function inSections(fields: readonly Field[], input: (field: Field) => ComponentChildren) {
  return [...new Set(fields.map(({ section }) => section))].map((name) => (
    <div key={name} class="fields">
      {name && <h2>{name}</h2>}
      {fields.filter(({ section }) => section === name).map(input)}
    </div>
  ));
}

/** Returns up to 100 values of the label `group` that are in use. */
export function useGroupNames(): string[] {
  const [, found] = usePolled<ListPage<never>>('/v1/lists/nodes?group=group', 60_000);
  return found?.Groups.flatMap(({ Name }) => /^group=(.*)/.exec(Name)?.[1] ?? []).sort() ?? [];
}
