/** Which silence applies to a failure. */
import { matchesGlob } from '../../../proto/text/glob.ts';
import type { ApiSilence } from '../../http/notify/silences-schemas.ts';
import type { Check, Node } from './catalog.ts';

/** `target.check` is undefined for the node itself. As on the servers, a pattern matches only names that exist. */
export function findSilence(
  all: readonly ApiSilence[],
  { node, check }: { readonly node: Node; readonly check: Check | undefined },
): ApiSilence | undefined {
  const matches = (pattern: string, names: readonly string[]) =>
    pattern === '' || names.some((name) => name !== '' && matchesGlob(pattern, name));
  return all.find(
    (silence) =>
      silence.ActiveUntil !== '' &&
      matches(silence.Node, [node.name]) &&
      matches(silence.Service, [check?.serviceId ?? '', check?.service ?? '']) &&
      matches(silence.Check, [check?.id ?? '', check?.name ?? '']) &&
      matches(silence.Tag, check?.tags ?? []) &&
      Object.entries(silence.Labels).every(([name, pattern]) =>
        matches(pattern, [check?.labels[name] ?? '']),
      ),
  );
}
