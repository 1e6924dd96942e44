/** The part of the form that chooses the websites, devices, cron jobs, hosts and sites of a plan. */
import { useState } from 'preact/hooks';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { useList } from '../data/lists.ts';
import { FieldInput } from '../edit/field.tsx';
import type { Subject } from './plans.ts';

const offeredMax = 40;
const search = { label: 'What', keys: [], placeholder: 'Search', hint: 'Choose one or more.' };
const kindNames = { target: '', job: 'cron job', host: 'host', site: 'site' };

export function subjectOfNode({ Name, Title, Kind }: ListedNode): Subject {
  return { name: Name, title: Title || Name, isSite: Kind === 'site' };
}

interface Props {
  readonly chosen: readonly Subject[];
  readonly mistake: string;
  onChange(chosen: readonly Subject[]): void;
}

export function SubjectPicker({ chosen, mistake, onChange }: Props) {
  const [text, setText] = useState('');
  const rows = useList('nodes', { q: text, limit: offeredMax + 1 })?.Rows ?? [];
  const offered = rows
    .slice(0, offeredMax)
    .map((row) => ({ ...subjectOfNode(row), kind: kindNames[row.Kind] }));
  const all = new Map<string, Subject & { kind?: string }>(
    [...chosen, ...offered].map((each) => [each.name, each]),
  );
  const isChosen = ({ name }: Subject) => chosen.some((each) => each.name === name);
  const toggle = (subject: Subject) =>
    onChange(isChosen(subject) ? chosen.filter(({ name }) => name !== subject.name) : [...chosen, subject]);
  return (
    <>
      <FieldInput field={search} text={text} mistake={mistake} onInput={setText} />
      <fieldset class="subjects" aria-label="Choices">
        {[...all.values()]
          .sort((a, b) => a.title.localeCompare(b.title))
          .map((subject) => (
            <label key={subject.name}>
              <input type="checkbox" checked={isChosen(subject)} onInput={() => toggle(subject)} />{' '}
              {subject.title} <span class="quiet">{subject.kind}</span>
            </label>
          ))}
        {rows.length > offeredMax && <span class="quiet">Search to find more.</span>}
      </fieldset>
    </>
  );
}
