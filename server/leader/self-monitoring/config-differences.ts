/**
 * Finds differences between the `notify` configurations of the servers. The servers exchange only hashes,
 * because the configuration contains credentials.
 */
import { createHash } from 'node:crypto';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { comparedRoutesOf } from '../../../proto/schema/notify/default-routes.ts';
import type { NotifyDigests } from '../../../proto/schema/rpc/self-monitoring.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';

/** Receiver settings that may differ between servers, because they name the sending host or its files. */
const hostKeys = new Set(['from', 'hello', 'tls_ca_file', 'tls_cert_file', 'tls_key_file']);
const receiverPrefix = 'receiver ';

/** `hasFollowers` says that stored schedules can follow the zone in the leader's file, even beside applied rules. */
export function digestsOf(config: NotifyConfig | null, hasFollowers: boolean): NotifyDigests {
  if (config === null) return {};
  if (config.receivers.length === 0 && config.heartbeat === null)
    return hasFollowers && config.timezone ? { timezone: digestOf(config.timezone) } : {};
  const {
    receivers,
    pageUrl,
    onQuorumLoss,
    hasDefaultRoutes: _,
    hasQuorumList: __,
    warningsAfterMs,
    ...others
  } = config;
  const parts: Record<string, unknown> = { ...others, page_url: pageUrl, on_quorum_loss: onQuorumLoss };
  parts.routes = comparedRoutesOf(config);
  if (warningsAfterMs !== undefined) parts.warnings_after = warningsAfterMs;
  for (const receiver of receivers) {
    const shared = Object.entries(receiver).filter(([key]) => !hostKeys.has(key));
    parts[`${receiverPrefix}${receiver.name}`] = Object.fromEntries(shared);
  }
  return Object.fromEntries(Object.entries(parts).map(([name, value]) => [name, digestOf(value)]));
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value, sorted)).digest('hex').slice(0, 8);
}

/**
 * A `JSON.stringify` replacer that sorts object keys and lists of strings, whose order does not matter. A
 * program's `args` keep their order.
 */
function sorted(key: string, value: unknown): unknown {
  // The previous release leaves this mark out of its hashes, and equal files must not count as different during an upgrade.
  if (key === 'isInClusterZone') return undefined;
  if (typeof value !== 'object' || value === null || key === 'args') return value;
  if (Array.isArray(value)) return typeof value[0] === 'string' ? value.toSorted() : value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Finds the servers whose `notify` configuration differs from the usual one, which is the most common among
 * the configurations that have receivers. Each returned text describes the difference, and is worded to
 * follow the server's name in a sentence. The result does not depend on which server is the leader.
 */
export function findDifferences(servers: ReadonlyMap<ServerId, NotifyDigests>): Map<ServerId, string> {
  const all = [...servers.keys()].sort().map((id) => servers.get(id)!);
  const countOf = (one: NotifyDigests) =>
    all.filter((other) => differingParts(one, other).length === 0).length;
  const candidates = all.some(hasReceivers) ? all.filter(hasReceivers) : all;
  const [usual = {}] = candidates.toSorted((a, b) => countOf(b) - countOf(a));
  const found = new Map<ServerId, string>();
  for (const [id, own] of servers) {
    const parts = differingParts(own, usual);
    if (hasReceivers(usual) && !hasReceivers(own)) {
      found.set(
        id,
        'differs from other servers: it has no receivers in `notify`, so nobody is notified while it leads',
      );
    } else if (parts.length > 0) {
      found.set(
        id,
        `differs from other servers in \`notify\` (${joinNames(parts)}), so notifications depend on which server leads`,
      );
    }
  }
  return found;
}

function hasReceivers(digests: NotifyDigests): boolean {
  return Object.keys(digests).some((name) => name.startsWith(receiverPrefix));
}

function differingParts(a: NotifyDigests, b: NotifyDigests): string[] {
  return Object.keys({ ...a, ...b })
    .filter((name) => a[name] !== b[name])
    .sort();
}
