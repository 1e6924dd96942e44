/** What must be true of the whole system within a bounded time after the last fault. */
import { isExpected } from '../../../proto/errors.ts';
import type { CatalogRows } from '../../../proto/rpc/rpc.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { wrongReason } from '../checkers/absence-reasons.ts';
import { missedFailure } from '../checkers/liveness.ts';
import { ProblemSubscriber } from '../checkers/problem-events.ts';
import type { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';

/** The first difference between what the system shows and what happened; '' when it has converged. */
export async function notConverged(system: WholeSystem): Promise<string> {
  const { referenceLog, subscribers } = system;
  const difference = await stateDifference(system);
  if (difference !== '') return difference;
  const missing = notificationDifference(system) || problemDifference(system);
  if (missing !== '') return missing;
  const last = Math.max(referenceLog.last, Number(system.leader?.api?.raftStatus()?.last_offset ?? 0));
  const behind = subscribers.find(({ at }) => at < last);
  return behind === undefined ? '' : `${behind.name} has ${behind.at} of ${last} events`;
}

/**
 * As `notConverged`, without the subscribers, which may be behind at any moment. Every host that is up must
 * be alive in every member list and in the catalog of every server, with exactly its checks. Every host that
 * is down must have failed or left there. The event log must have each change once.
 */
export async function stateDifference(system: WholeSystem): Promise<string> {
  const { hosts, servers, referenceLog, clock } = system;
  if (system.leader === undefined) return 'there is no leader';
  const restarting = hosts.find(({ isRestarting }) => isRestarting);
  if (restarting !== undefined) return `${restarting.name} is restarting`;
  for (const observer of hosts.filter((host) => host.up)) {
    for (const host of hosts) {
      const difference = memberDifference(observer, host);
      if (difference !== '') return `member list of ${observer.name}: ${difference}`;
    }
  }
  for (const server of servers.filter((each) => each.up)) {
    const rows = await catalogOf(server);
    if (rows === null) return `${server.name} does not answer`;
    for (const host of hosts) {
      const difference = catalogDifference(rows, host);
      if (difference !== '') return `catalog of ${server.name}: ${difference}`;
    }
  }
  for (const history of hosts.flatMap((host) => host.histories)) {
    const difference =
      history.compare(referenceLog.events, clock.nowMs()) ||
      missedFailure(history, referenceLog.events, clock.nowMs()) ||
      wrongReason(history, referenceLog.events);
    if (difference !== '') return difference;
  }
  return '';
}

/** Names that the host had before it was renamed, and its name if it is down: none of them may be alive. */
function namesThatAreGone({ histories, up }: SystemHost): string[] {
  return (up ? histories.slice(0, -1) : histories).map(({ name }) => name);
}

function memberDifference(observer: SystemHost, host: SystemHost): string {
  for (const name of namesThatAreGone(host)) {
    const state = observer.api?.gossip?.membership.member(name)?.state ?? 'left';
    if (state !== 'failed' && state !== 'left') return `${name} is down, and ${state}`;
  }
  if (!host.up) return '';
  const member = observer.api?.gossip?.membership.member(host.name);
  // A host that has just returned may be suspected because of an older probe. It refutes that.
  if (member?.state !== 'alive' && member?.state !== 'suspect')
    return `${host.name} is up, and ${member?.state ?? 'missing'}`;
  const address = member.address.host;
  return address === host.host.site ? '' : `${host.name} has the address ${host.host.site}, not ${address}`;
}

async function catalogOf({ api }: SystemHost): Promise<CatalogRows | null> {
  if (api === null) return null;
  const params = { query: { of: 'all' }, mode: 'stale', maxStaleMs: null } as const;
  try {
    return (await api.rpc.call('catalog.query', params)).rows;
  } catch (error) {
    // It is still starting.
    if (isExpected(error, 'NO_LEADER')) return null;
    throw error;
  }
}

function catalogDifference({ nodes, checks }: CatalogRows, host: SystemHost): string {
  const gone = namesThatAreGone(host);
  const alive = nodes.find((row) => row.state === 'alive' && gone.includes(row.name));
  if (alive !== undefined) return `${alive.name} is down, and alive`;
  if (!host.up) return '';
  const { name, programs } = host;
  const node = nodes.find((row) => row.name === name);
  if (node?.state !== 'alive') return `${name} is up, and ${node?.state ?? 'missing'}`;
  if (node.address !== host.host.site)
    return `${name} has the address ${host.host.site}, not ${node.address}`;
  const expected = [
    `${serfHealth} passing`,
    ...programs.map((program) => `${program.name} ${program.isUp ? 'passing' : 'critical'}`),
  ];
  const found = checks.filter((row) => row.node === name).map(({ id, status }) => `${id} ${status}`);
  const isSame = expected.sort().join() === found.sort().join();
  return isSame ? '' : `the checks of ${name} are ${expected.join(', ')}, not ${found.join(', ')}`;
}

/**
 * A subscriber to `problem.*` has an open problem for each node that has failed, and none for a node that is
 * alive.
 */
function problemDifference({ referenceLog: { events } }: WholeSystem): string {
  const subscriber = new ProblemSubscriber();
  const states = new Map<string, string>();
  for (const event of events) {
    const wrong = subscriber.apply(event);
    if (wrong !== '') return wrong;
    if (event.Kind.startsWith('node.') && event.To !== '') states.set(event.Node, event.To);
    if (event.Kind === 'node.reaped') states.delete(event.Node);
  }
  const open = new Set(subscriber.problems().flatMap(({ Node, Check }) => (Check === '' ? [Node] : [])));
  const wrong = [...states].find(([node, state]) => state === (open.has(node) ? 'alive' : 'failed'));
  return wrong === undefined ? '' : `${wrong[0]} is ${wrong[1]}, but the problem events say otherwise`;
}

/** Every receiver knows exactly the problems that the catalog of the leader has. */
function notificationDifference({ notifications, referenceLog }: WholeSystem): string {
  for (const name of ['steady', 'unsteady']) {
    const difference = notifications.difference(name, referenceLog.events);
    if (difference !== '') return difference;
  }
  return '';
}
