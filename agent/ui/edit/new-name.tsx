/** Finds the name that a new website, device or cron job gets, so that the form can show it before Save. */
import { useState } from 'preact/hooks';
import type { EditableKind } from '../../../proto/schema/api/definitions.ts';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { Report } from '../../../proto/schema/report.ts';
import { mistakesOf } from '../action/mistakes.ts';
import { ask } from '../action/question.tsx';
import { request, withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { unspecificName } from './draft.ts';
import { Switch } from './field.tsx';

const numberMax = 100;

interface Wanted {
  readonly kind: EditableKind;
  /** As it was typed, or made from the title or the address. Empty if no name is needed. */
  readonly name: string;
  readonly isTyped: boolean;
  /** Two things may have the same title. Without a title, a name that is in use means that an address is added twice. */
  readonly hasTitle: boolean;
}

interface Found {
  readonly name: string;
  /** The first name that something removed has had, and whether it suits what is added. */
  readonly former?: { readonly name: string; readonly fits: boolean };
}

/** Returns the kind of the removed node that had this name. */
async function formerKindOf(name: string): Promise<string | undefined> {
  const { Rows } = await request<Report>(withParams('/v1/report', { name, since: '3650d' }));
  return Rows.find(({ Kind, Removed }) => Removed && Kind !== 'service')?.Kind;
}

async function isUnused(name: string): Promise<boolean> {
  return (
    (await request<ListPage<ListedNode>>(withParams('/v1/lists/nodes', { node: name }))).Rows.length === 0
  );
}

/**
 * A name that is not free gets the next number, as in `shop-2`, unless the user has typed it. What is removed
 * and added again gets its old name, because other things refer to it by that name. `continues` is the user's
 * choice about that.
 */
async function findName(
  { kind, name: wanted, isTyped, hasTitle }: Wanted,
  continues: boolean | undefined,
  isFree: (name: string) => Promise<boolean>,
): Promise<Found> {
  let former: Found['former'];
  for (let number = 1; ; number++) {
    const name = number === 1 ? wanted : `${wanted}-${number}`;
    const isLast = isTyped || number === numberMax;
    if (!isLast && hasTitle && !(await isFree(name))) continue;
    const formerKind = await formerKindOf(name);
    const isFirst = formerKind !== undefined && former === undefined;
    const isSameKind = formerKind === (kind === 'targets' ? 'target' : 'job');
    if (isFirst) former = { name, fits: isSameKind && wanted !== unspecificName };
    if (isLast || formerKind === undefined || (isFirst && (continues ?? former!.fits)))
      return { name, ...(former && { former }) };
  }
}

/** Says which name the new thing gets instead of `wanted`, or which history it continues. */
function nameText({ name, former }: Found, wanted: string): string {
  const start = `It gets the name “${name}”`;
  if (former === undefined) return name === wanted ? `${start}.` : `${start}, because “${wanted}” is in use.`;
  return former.name === name
    ? `${start} of something that was removed, and continues its history. Whatever depended on the removed one will depend on this one.`
    : `${start}, and an empty history. What depended on “${former.name}” does not depend on it.`;
}

export function useNewName(wanted: Wanted) {
  const [choice, choose] = useState<{ of: string; continues: boolean }>();
  const continues = choice?.of === wanted.name ? choice.continues : undefined;
  // If this fails, `confirm` asks when the form is saved.
  const plain = { name: wanted.name };
  const read = async () => ({
    of: wanted.name,
    ...(wanted.name === '' ? plain : await findName(wanted, continues, isUnused).catch(() => plain)),
  });
  const last = useLive<Found & { of: string }>(JSON.stringify([wanted, continues]), {
    everyMs: Infinity,
    read,
  });
  const shown: Found = last?.of === wanted.name ? last : plain;
  const { name, former } = shown;

  const view = (former || name !== wanted.name) && (
    <div key="name" class="field" role="status">
      {former && !wanted.isTyped && (
        <Switch
          isOn={continues ?? former.fits}
          onChange={(isOn) => choose({ of: wanted.name, continues: isOn })}
        >
          This is the removed “{former.name}” again
        </Switch>
      )}
      <small class="quiet">{nameText(shown, wanted.name)}</small>
    </div>
  );

  /** Finds the name again. Only `dryRun` knows all reasons why a name is not free, such as a host that is away. */
  const find = async (dryRun: (name: string) => Promise<unknown>): Promise<Found> => {
    const isFree = (each: string) =>
      dryRun(each).then(
        () => true,
        (error: unknown) =>
          mistakesOf(error).some(({ Path }) => Path[0] === 'name') ? false : Promise.reject(error),
      );
    return wanted.name === '' ? shown : findName(wanted, continues, isFree);
  };

  /** Asks the user, unless the form has shown what was found. */
  const confirm = async (found: Found): Promise<void> => {
    const isFormer = found.former?.name === found.name;
    if (found.name === name && isFormer === (former?.name === name)) return;
    await ask({ text: <p>{nameText(found, wanted.name)}</p>, yes: `Save as ${found.name}` });
  };
  return { name, view, find, confirm };
}
