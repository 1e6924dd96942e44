/**
 * Compares two configurations: which definitions changed, which settings take effect on reload, and which
 * need a restart. Pure functions.
 */
import { isDeepStrictEqual } from 'node:util';
import type { CheckDefinition, ServiceDefinition } from '../../../proto/schema/definitions.ts';
import type { AgentConfig } from '../agent-config.ts';

export interface DefinitionChange {
  readonly item: 'check' | 'service';
  readonly id: string;
  readonly change: 'added' | 'changed' | 'removed';
}

export interface ConfigDifference {
  /** The changed definitions, services before checks. A service's check is listed as a separate item. */
  readonly items: readonly DefinitionChange[];
  /** Changed configuration keys whose new values took effect with the reload. */
  readonly live: readonly string[];
  /** Configuration keys that keep their old value until the agent restarts. */
  readonly restart: readonly string[];
  /** Warnings about the new files, such as one that is skipped. Missing if there are none. */
  readonly warnings?: readonly string[];
}

/**
 * Returns the keys of the changed settings, split into those that a reload applies and those that need a
 * restart.
 */
export function compareSettings(
  before: AgentConfig,
  after: AgentConfig,
): Pick<ConfigDifference, 'live' | 'restart'> {
  const changed = after.settingTable.filter(({ field }) => !isDeepStrictEqual(before[field], after[field]));
  const [live = [], restart = []] = (['live', 'restart'] as const).map((when) =>
    changed.filter(({ reload }) => reload === when),
  );
  const namesOf = (settings: typeof changed) => [...new Set(settings.map(({ key }) => key))];
  // Several settings depend on one key such as `client_addr`, and one setting on several keys.
  const edited = restart
    .flatMap(({ fileKeys }) => fileKeys)
    .filter((key) => before.keyHashes[key] !== after.keyHashes[key]);
  return { live: namesOf(live), restart: edited.length > 0 ? [...new Set(edited)] : namesOf(restart) };
}

/** Registered services and checks; `checks` includes those of services. */
export type Registered = Pick<AgentConfig, 'services' | 'checks'>;

/**
 * Lists the added, changed and removed services and checks. The new files are compared with what is currently
 * registered, not with the old files, so a reload restores a definition that an API client has deregistered.
 */
export function diffDefinitions(before: Registered, after: Registered): DefinitionChange[] {
  return [
    ...comparedItems('service', before.services.map(withoutChecks), after.services.map(withoutChecks)),
    ...comparedItems('check', before.checks, after.checks),
  ];
}

/**
 * Returns the configuration `after`, except that settings that need a restart keep their values from
 * `before`.
 */
export function applyReloadable(before: AgentConfig, after: AgentConfig): AgentConfig {
  const restart = after.settingTable.filter(({ reload }) => reload === 'restart');
  const kept = Object.fromEntries(restart.map(({ field }) => [field, before[field]]));
  // Keep hiding old secrets that are still in use. For example, a replaced gossip key is used until the
  // restart.
  const keptText = JSON.stringify(Object.values(kept));
  const inUse = before.secrets.filter((secret) => keptText.includes(JSON.stringify(secret).slice(1, -1)));
  return Object.freeze({
    ...after,
    ...kept,
    keyHashes: before.keyHashes,
    secrets: [...new Set([...after.secrets, ...inUse])],
  });
}

/** All checks of a configuration, including those of services. */
export function allChecks(config: Pick<AgentConfig, 'checks' | 'services'>): readonly CheckDefinition[] {
  return [...config.checks, ...config.services.flatMap((service) => service.checks)];
}

function withoutChecks({ checks: _, ...service }: ServiceDefinition): Omit<ServiceDefinition, 'checks'> {
  return service;
}

function comparedItems<Item extends { readonly id: string }>(
  item: DefinitionChange['item'],
  before: readonly Item[],
  after: readonly Item[],
): DefinitionChange[] {
  const earlierItems = new Map(before.map((one) => [one.id, one]));
  const later = new Map(after.map((one) => [one.id, one]));
  const changes: DefinitionChange[] = [];
  for (const id of earlierItems.keys()) if (!later.has(id)) changes.push({ item, id, change: 'removed' });
  for (const [id, one] of later) {
    const earlier = earlierItems.get(id);
    if (earlier === undefined) changes.push({ item, id, change: 'added' });
    else if (!isDeepStrictEqual(earlier, one)) changes.push({ item, id, change: 'changed' });
  }
  return changes;
}
