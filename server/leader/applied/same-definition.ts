/**
 * Decides whether a submitted definition is the one that `--prune` has removed under its name. Only then does it
 * get back a URL, hidden values and silences. Other keys, such as intervals, may differ.
 */

import { isDeepStrictEqual } from 'node:util';
import type { AppliedDefinitions, DefinitionKind } from '../../../proto/schema/definitions/applied.ts';
import { checksOf, entryOf } from './editor-keys.ts';

/** A valid definition. `written` is its JSON value, from which it was parsed. */
export interface Compared {
  readonly definition: AppliedDefinitions[DefinitionKind];
  readonly written: unknown;
}

/** Besides the key that selects the type of a check, these say where it sends its secrets. */
const addressKeys = ['proxy', 'dns_server', 'args', 'env'];

/**
 * A cron job is the same if its schedule is. A target or fleet check is the same if its checks go to the same
 * addresses. A target may have lost checks, or gained some that take no hidden value from the pruned one.
 * `usesHidden` says whether the submitted check at an index has `(hidden)`.
 */
export function isSameDefinition(
  pruned: Compared,
  submitted: Compared,
  usesHidden: (at: number) => boolean,
): boolean {
  if (!isDeepStrictEqual(identityOf(pruned), identityOf(submitted))) return false;
  if ('schedule' in submitted.definition) return true;
  const before = addressesOf(pruned);
  const verdicts = addressesOf(submitted).map(({ id, address }, at) => {
    const namesake = before.find((each) => each.id === id);
    if ((namesake ? [namesake] : before).some((each) => each.address === address)) return 'same';
    return namesake || usesHidden(at) ? 'moved' : 'added';
  });
  return verdicts.includes('same') && !verdicts.includes('moved');
}

/** The time zone is no part of it, because the same file may get another zone from the cluster. */
function identityOf({ definition }: Compared): unknown {
  if (!('schedule' in definition)) return 'address' in definition ? definition.address : '';
  const { schedule } = definition;
  return 'cron' in schedule ? schedule.cron.trim().split(/\s+/) : schedule.everyMs;
}

/** The addresses are compared as they are written, because only the agents can resolve `${file:…}`. */
function addressesOf({ definition, written }: Compared): Array<{ id: string; address: string }> {
  if ('schedule' in definition) return [];
  const [parsed, checks] =
    'checks' in definition ? [definition.checks, checksOf(written)[1]] : [[definition], [written]];
  return parsed.map(({ definition: { id, spec } }, at) => {
    const values = [spec.type, ...addressKeys].map((key) => serverOf(entryOf(checks[at], key)[1]));
    return { id, address: JSON.stringify([spec.type, ...values]) };
  });
}

/** Of a URL, only the scheme, the host and the port count. */
function serverOf(value: unknown): unknown {
  const url = typeof value === 'string' && value.includes('://') ? URL.parse(value) : null;
  return url === null ? value : `${url.protocol}//${url.host}`;
}
