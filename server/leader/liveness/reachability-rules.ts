/**
 * Decides which hosts get a warning when pairs of running hosts cannot reach each other, and writes the text
 * of the warning.
 */
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';

type Host = Pick<NodeRow, 'name' | 'meta'>;

/**
 * Returns the hosts to warn about, each with the hosts that cannot reach that host. A ping needs both
 * directions, so a failed ping does not say which side is broken. The host that is in more pairs gets the
 * warning, and with a tie the host with the higher `rank`. For example, if five hosts cannot reach db-3, only
 * db-3 gets a warning.
 */
export function hostsToWarn(
  pairs: ReadonlyArray<readonly [string, string]>,
  rank: (host: string) => number,
): Map<string, string[]> {
  const peers = new Map<string, Set<string>>();
  for (const [one, other] of pairs) {
    peers.getOrInsertComputed(one, () => new Set()).add(other);
    peers.getOrInsertComputed(other, () => new Set()).add(one);
  }
  const inOrder = [...peers].sort(
    ([a, ofA], [b, ofB]) => ofB.size - ofA.size || rank(b) - rank(a) || (a < b ? -1 : 1),
  );
  const warned = new Map<string, string[]>();
  for (const [host, ofHost] of inOrder) {
    const others = [...ofHost].sort();
    if (others.some((other) => !warned.has(other))) warned.set(host, others);
  }
  return warned;
}

/**
 * The output of the warning, such as "zone b (web-1, web-2) cannot reach db-3, but zone a (s1) can. Its agent
 * is running."
 */
export function warningText(node: string, failing: readonly Host[], reaching: readonly Host[]): string {
  const others = reaching.length === 0 ? '' : `, but ${sideText(reaching, failing)} can`;
  return `${sideText(failing, reaching)} cannot reach ${node}${others}. Its agent is running.`;
}

/** Lists hosts, grouped by zone. A zone is named only if none of its hosts is in `otherSide`. */
function sideText(hosts: readonly Host[], otherSide: readonly Host[]): string {
  const zones = new Map<string, string[]>();
  const single: string[] = [];
  for (const { name, meta } of hosts) {
    const zone = meta?.zone;
    if (!zone || otherSide.some((other) => other.meta?.zone === zone)) single.push(name);
    else zones.getOrInsert(zone, []).push(name);
  }
  return joinNames([...[...zones].map(([zone, names]) => `zone ${zone} (${joinNames(names)})`), ...single]);
}
