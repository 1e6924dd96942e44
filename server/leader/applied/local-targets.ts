/**
 * A loopback address means one host. So a target that has such an address and no `from` is stored with a `from`
 * that names its host. Exports, backups and the web page then need no further rule.
 */
import type { Target } from '../../../proto/schema/definitions/applied.ts';
import { ownAddressOf } from '../../../proto/schema/definitions/own-address.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { parsedOrNull } from '../../state/fsm/parsed-rows.ts';
import type { State } from '../../state/fsm/state.ts';
import { entryOf } from './editor-keys.ts';

/**
 * Returns the host to add as `from` to a submitted target, or undefined. `value` is the target as it was written,
 * and `through` the host whose agent has submitted it.
 */
export function hostToAdd(
  { applied }: Readonly<State>,
  target: Target,
  value: unknown,
  through: string | undefined,
): string | undefined {
  if (hasFrom(value) || ownAddressOf(target) === undefined) return undefined;
  const row = applied.targets.get(target.name);
  const before = row && parsedOrNull('targets', row);
  if (!before || ownAddressOf(before) === undefined) return through;
  // The stored target names no host, and nobody knows which one was meant.
  if (!hasFrom(JSON.parse(row.source))) return undefined;
  return onlyHostOf(before) ?? through;
}

/**
 * Returns the host of the stored target if `value` is the same target without its `from`. That is what
 * `hostToAdd` would return, but `value` need not be parsed for it.
 */
export function hostAddedBefore(row: AppliedRow | undefined, value: unknown): string | undefined {
  const before = row && !hasFrom(value) ? parsedOrNull('targets', row) : null;
  const host = before ? onlyHostOf(before) : undefined;
  if (host === undefined || JSON.stringify(withHost(value, host)) !== row!.source) return undefined;
  return ownAddressOf(before!) === undefined ? undefined : host;
}

export function withHost(value: unknown, host: string): object {
  return { ...(value as object), [entryOf(value, 'from')[0]]: { select: { node: host } } };
}

function hasFrom(value: unknown): boolean {
  return entryOf(value, 'from')[1] != null;
}

/** Returns the host that the target selects, if it names exactly one. */
export function onlyHostOf({ select: { node } }: Target): string | undefined {
  return node.length === 1 && !/[*?!]/.test(node[0]!) ? node[0] : undefined;
}
