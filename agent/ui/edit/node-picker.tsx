/** A field that chooses among hosts, websites, devices, cron jobs and sites, with a search. */
import { useRef, useState } from 'preact/hooks';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { useList } from '../data/lists.ts';
import { FieldInput, type FieldProps, Switch } from './field.tsx';
import { list } from './forms.ts';

const offeredMax = 24;
/** More than are offered, because `offers` leaves some out. */
const readMax = 500;
const kindNames = { target: '', job: 'cron job', host: 'host', site: 'site' };

interface Props extends FieldProps {
  /** Gets each node that the picker has seen, by its name. */
  readonly nodes?: Map<string, Pick<ListedNode, 'Title' | 'Kind'>>;
}

/** `text` has the chosen names. Each is shown, also if it is a pattern or the name of nothing. */
export function NodePicker({ field, text: chosenText, mistake, onInput, nodes: given }: Props) {
  const chosen = list(chosenText);
  const [text, setText] = useState('');
  const rows = useList('nodes', { q: text.replace(/[*?!]/g, ' '), limit: readMax })?.Rows ?? [];
  // A chosen node keeps its title during a search that does not find it.
  const nodes = useRef<NonNullable<typeof given>>(given ?? new Map()).current;
  const isChosen = (name: string) => chosen.includes(name);
  for (const row of rows) nodes.set(row.Name, row);
  const found = rows.filter((row) => field.offers?.(row) ?? true).map(({ Name }) => Name);
  if (field.takesPatterns && /[*?!]/.test(text)) found.unshift(text.trim());
  const titleOf = (name: string): string => nodes.get(name)?.Title ?? name;
  const names = [...new Set([...chosen, ...found.slice(0, offeredMax)])];
  return (
    <div class="picker" data-unchosen={text.trim() && !found.some(isChosen) ? field.label : undefined}>
      <FieldInput
        field={{ ...field, placeholder: 'Search' }}
        text={text}
        mistake={mistake}
        onInput={setText}
      />
      <fieldset class="switches">
        <legend class="hidden-text">Choices for “{field.label}”</legend>
        {names
          .sort((a, b) => titleOf(a).localeCompare(titleOf(b)))
          .map((name) => (
            <Switch
              key={name}
              isOn={isChosen(name)}
              onChange={(isOn) =>
                onInput((isOn ? [...chosen, name] : chosen.filter((each) => each !== name)).join(', '))
              }
            >
              {titleOf(name)} <span class="quiet">{kindNames[nodes.get(name)?.Kind ?? 'target']}</span>
            </Switch>
          ))}
        {found.length > offeredMax && <span class="quiet">Search to find more.</span>}
        {found.length === 0 && text !== '' && <span class="quiet">Nothing matches.</span>}
      </fieldset>
    </div>
  );
}
