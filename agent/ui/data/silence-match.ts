/** Which silence applies to a failure. */

import { ownValue } from '../../../proto/encoding/type-guards.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import { matchesGlob } from '../../../proto/text/glob.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';

/**
 * Returns the active silence that matches a check, or the node itself if `check` is undefined. As on the
 * servers, a pattern never matches an empty name.
 */
export function findSilence(
  all: readonly ApiSilence[],
  {
    node,
    site = '',
    check,
  }: { readonly node: string; readonly site?: string; readonly check: ListedCheck | undefined },
): ApiSilence | undefined {
  const matches = (pattern: string, names: readonly string[]) =>
    pattern === '' || names.some((name) => name !== '' && matchesGlob(pattern, name));
  return all.find(
    (silence) =>
      silence.ActiveUntil !== '' &&
      matches(silence.Node, [node, site]) &&
      matches(silence.Service, [check?.ServiceID ?? '', check?.ServiceName ?? '']) &&
      matches(silence.Check, [check?.ID ?? '', check?.Name ?? '']) &&
      matches(silence.Tag, check?.Tags ?? []) &&
      Object.entries(silence.Labels).every(([name, pattern]) =>
        matches(pattern, [ownValue(check?.Labels ?? {}, name) ?? '', name === 'site' ? site : '']),
      ),
  );
}
