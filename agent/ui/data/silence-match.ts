/** Which silence applies to a failure. */

import { ownValue } from '../../../proto/encoding/type-guards.ts';
import { matchesGlob } from '../../../proto/parse/glob.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { ownersOfItem } from '../../../proto/wording/plain-words.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';

interface Subject {
  readonly node: string;
  readonly site?: string | undefined;
  /** Undefined for the node itself. */
  readonly check: ListedCheck | undefined;
}

/** Returns the active silence that matches. */
export function findSilence(all: readonly ApiSilence[], subject: Subject): ApiSilence | undefined {
  return all.find((silence) => silence.ActiveUntil !== '' && coversSubject(silence, subject));
}

/** Whether the silence matches, at whatever time. As on the servers, a pattern never matches an empty name. */
export function coversSubject(silence: ApiSilence, { node, site = '', check }: Subject): boolean {
  const matches = (pattern: string, names: readonly string[]) =>
    pattern === '' || names.some((name) => name !== '' && matchesGlob(pattern, name));
  return (
    matches(silence.Node, [node, site]) &&
    matches(silence.Service, [check?.ServiceID ?? '', check?.ServiceName ?? '']) &&
    matches(silence.Check, [check?.ID ?? '', check?.Name ?? '', ...ownersOfItem(check?.ID ?? '')]) &&
    matches(silence.Tag, check?.Tags ?? []) &&
    Object.entries(silence.Labels).every(([name, pattern]) =>
      matches(pattern, [ownValue(check?.Labels ?? {}, name) ?? '', name === 'site' ? site : '']),
    )
  );
}
