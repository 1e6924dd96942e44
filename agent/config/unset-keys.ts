/** Defaults of checks and keys that are not set, for `config explain`. */

import { parseCheckDefinition } from '../../proto/schema/definitions.ts';
import { formatDuration } from '../../proto/time/duration.ts';
import { normalizeKey } from '../../proto/wording/suggest.ts';
import type { GossipProfileName } from '../gossip/core/config.ts';
import { keysAt } from './schema.ts';
import { timingOfProfile } from './settings/gossip-timing.ts';
import { type Path, type Scalar, type SourceObject, toPlain, valueAt } from './sources/source-tree.ts';

export interface UnsetKeys {
  readonly path: Path;
  readonly value: Scalar;
  readonly from: string;
}

/**
 * Top-level keys that `config explain` never lists as unset: the checks and services, and the defaults and
 * templates for them.
 */
const listed = new Set(['check', 'checks', 'service', 'services', 'defaults', 'templates']);

/** Lists the configuration keys that no default, file or flag sets. */
export function unsetKeys(tree: SourceObject): readonly UnsetKeys[] {
  const chosen = valueAt(tree, ['gossip_profile']);
  const profile = chosen === undefined ? 'lan' : (toPlain(chosen) as GossipProfileName);
  const visit = (path: Path): UnsetKeys[] =>
    (keysAt(path) ?? []).flatMap((key) => {
      const inner = [...path, key];
      if (path.length === 0 && listed.has(key)) return [];
      if (keysAt(inner) !== undefined) return visit(inner);
      if (valueAt(tree, inner) !== undefined) return [];
      const ofProfile = path[0] === 'gossip_lan' ? timingOfProfile(profile, key) : undefined;
      if (ofProfile === undefined) return [{ path: inner, value: null, from: 'not set' }];
      return [{ path: inner, value: ofProfile, from: `gossip_profile ${profile}` }];
    });
  return visit([]);
}

/**
 * Returns the keys that a check does not set, with their default values. The list is empty if the definition
 * is invalid.
 */
export function checkDefaults(check: SourceObject): ReadonlyArray<readonly [key: string, value: Scalar]> {
  const parsed = parseCheckDefinition({ name: 'unnamed', ...(toPlain(check) as object) });
  if (!parsed.ok) return [];
  const { definition } = parsed;
  const given = new Set([...check.entries.keys()].map(normalizeKey));
  const runs = definition.intervalMs > 0 || definition.cron !== null;
  const defaults: ReadonlyArray<readonly [string, Scalar]> = [
    ['failures_before_critical', definition.failuresBeforeCritical],
    ['failures_before_warning', definition.failuresBeforeWarning],
    ['stale_after', runs ? definition.staleAfterIntervals : null],
    ['status', definition.initialStatus ?? 'pending'],
    ['success_before_passing', definition.successBeforePassing],
    ['timeout', runs ? formatDuration(definition.timeoutMs) : null],
  ];
  return defaults.filter(([key, value]) => value !== null && !given.has(normalizeKey(key)));
}
