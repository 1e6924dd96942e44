/**
 * The words that people see in place of Consul's. Consul's endpoints keep Consul's names and error messages,
 * because clients compare them. Commands, logs, notifications and the web page pass those texts through these
 * functions.
 */
import { serfHealth } from '../schema/constants.ts';

/** What people see for `serfHealth`. No other check can have this id, because its prefix is reserved. */
export const aliveCheck = { id: '_agent_alive', name: 'Agent liveness' } as const;
export const serfHealthName = 'Serf Health Status';

/** The start of the message for a token that the servers do not have. */
const unknownTokenText = 'The token is unknown or has expired';

/** Returns the id to show for a check of the catalog. */
export function shownCheckId(id: string): string {
  return id === serfHealth ? aliveCheck.id : id;
}

/** Returns the catalog's id for a check that a person has named. It reverses `shownCheckId`. */
export function storedCheckId(typed: string): string {
  return typed === aliveCheck.id || typed === aliveCheck.name ? serfHealth : typed;
}

/**
 * Returns the name to show for a check. Consul's name for an unnamed check, `Service 'shop' check`, becomes
 * `shop`.
 */
export function shownCheckName(name: string): string {
  if (name === serfHealthName) return aliveCheck.name;
  return /^Service '(.+)' check$/.exec(name)?.[1] ?? name;
}

/**
 * Replaces Consul's error messages anywhere in a text. The replacements need no escaping, so JSON stays
 * valid.
 */
export function plainMessage(text: string): string {
  return text
    .replaceAll('No known Consul servers', 'No server is reachable')
    .replaceAll(/ACL not found(?!: auth method)/g, unknownTokenText)
    .replaceAll(/token with AccessorID '[\w-]{0,64}'/g, 'the token')
    .replaceAll(
      'The anonymous token is used implicitly when a request does not specify a token.',
      'No token was given, so the anonymous token is used.',
    );
}

/**
 * Prepares a route's or silence's pattern for checks, so that Consul's names and the shown names select the
 * same. Only whole names are replaced: a route with `!_agent_*` must still match failed hosts, and
 * `Service '*' check` must not become `*`.
 */
export function checkPattern(pattern: string): string {
  if (/[*?]/.test(pattern)) return pattern;
  const sign = pattern.startsWith('!') ? '!' : '';
  return sign + storedCheckId(shownCheckName(pattern.slice(sign.length)));
}

/**
 * Returns the ids that also select this check, as `disks` selects its item `disks:/var`. Consul's ids
 * `service:ID` and `service:ID:NUMBER` are no items.
 */
export function ownersOfItem(check: string): string[] {
  if (!check.includes(':') || /^service:.*:\d+$/.test(check)) return [];
  return [...check.matchAll(/(?<!^service):/g)].map(({ index }) => check.slice(0, index));
}

/**
 * Returns the names that a pattern can match: the check's id and `owners`, its shown name, and Consul's name
 * for an unnamed check.
 */
export function namesForPatterns(
  { check, checkName, serviceName }: Record<'check' | 'checkName' | 'serviceName', string>,
  owners: readonly string[] = ownersOfItem(check),
): string[] {
  const shown = shownCheckName(checkName);
  const names = [check, shown, ...owners];
  return shown !== '' && shown === serviceName ? [...names, `Service '${shown}' check`] : names;
}
