/**
 * Puts the warning `_agent_reachability` on hosts that some members can reach and others cannot, and removes
 * the warning after a repair. Such a host has not failed, but its network is partly broken. A client agent to
 * which no server can connect gets the warning too.
 */

import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../proto/runtime/slices/scheduler.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { builtInChecks, builtInRow } from '../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { remoteAgentAdvice } from '../../../proto/wording/remote-advice.ts';
import type { ClosedPorts } from './closed-ports.ts';
import type { LivenessContext } from './context.ts';
import { hostsToWarn, warningText } from './reachability-rules.ts';
import { askServers, isAnswer } from './verify.ts';

const intervalMs = 2_000;
/**
 * A host gets the warning `_agent_reachability` only after pings to it have failed for 9 s, and at least 3
 * times. Two lost pings that are 10 s apart do not show that the network was broken in between.
 */
const lastingMs = 9_000;
const failuresMin = 3;
/**
 * The network between two hosts counts as repaired after this time without a failed ping. Agents repeat their
 * reports every 5 s while their pings fail.
 */
const expiryMs = 13_000;
/**
 * How long a new leader keeps the warnings of the previous leader, so that the agents' reports have time to
 * arrive.
 */
const takeOverMs = 20_000;
const pathsMax = 32_768;
/**
 * Maximum number of warnings that the leader writes every 2 s, so that a large network fault does not flood
 * the Raft log.
 */
const writesMax = 16;
/** Maximum number of hosts that the servers ping every 2 s to find out whether their agents run. */
const pingsMax = 64;
const checkId = builtInChecks.reachability.id;
const firewallAdvice = 'If a firewall blocks its gossip port, open that port for TCP and UDP.';

interface BrokenPath {
  readonly pair: readonly [observer: string, node: string];
  /** When the first and the last ping failed. */
  firstMs: number;
  lastMs: number;
  failures: number;
  /** When the node last answered a ping of a server; null if the servers have not tried yet. */
  answeredMs: number | null;
}

export class Reachability {
  readonly #context: LivenessContext;
  readonly #closedPorts: ClosedPorts;
  readonly #sinceMs: number;
  readonly #paths = new Map<string, BrokenPath>();
  /**
   * For each node with a warning, the hosts that the warning names, one per line; '' if an earlier leader
   * wrote the warning.
   */
  readonly #warned = new Map<string, string>();
  #updatedMs = 0;

  /** Runs until `signal` aborts at the end of the term. */
  constructor(context: LivenessContext, closedPorts: ClosedPorts, signal: AbortSignal) {
    const { clock } = context;
    this.#context = context;
    this.#closedPorts = closedPorts;
    this.#sinceMs = clock.nowMs();
    void this.#findWarnings();
    void every({ clock, signal, intervalMs }, () => this.#update());
    // Look again from time to time, because a restored snapshot may have brought more warnings.
    void every({ clock, signal, intervalMs: 60_000 }, () => this.#findWarnings());
  }

  /**
   * Notes that a ping from `observer` to `node` has failed. `isRunning` says that the node's agent seems to
   * run. Otherwise the node is probably down, so the failed ping can prolong a warning but cannot lead to a
   * new one.
   */
  noteFailure(observer: string, node: string, isRunning: boolean): void {
    const pair = [observer, node] as const;
    if (observer === node || this.#aliveRows(pair).length < 2) return;
    const nowMs = this.#context.clock.nowMs();
    const key = this.#keyOf(pair);
    const path = this.#paths.get(key);
    if (path !== undefined) {
      if (!isRunning && !isLasting(path)) return;
      path.lastMs = nowMs;
      path.failures += 1;
    } else if (isRunning && this.#paths.size < pathsMax)
      this.#paths.set(key, { pair, firstMs: nowMs, lastMs: nowMs, failures: 1, answeredMs: null });
  }

  noteSuccess(observer: string, node: string): void {
    this.#paths.delete(this.#keyOf([observer, node]));
  }

  /**
   * Returns the key of two hosts in `#paths`. The key includes each host's `life`, which counts its returns,
   * so that the pings that failed while a host was down do not cause a warning after its return.
   */
  #keyOf(pair: BrokenPath['pair']): string {
    const { catalog } = this.#context.state();
    return JSON.stringify(pair.map((name) => [name, catalog.node(name)?.life]));
  }

  #findWarnings(): Promise<void> {
    const { clock, state } = this.#context;
    const findOn = (name: string) => {
      if (state().catalog.check(name, checkId) === undefined) this.#warned.delete(name);
      else if (!this.#warned.has(name)) {
        this.#warned.set(name, '');
        this.#closedPorts.doubt(name);
      }
    };
    return runSliced(clock, forEachSliced(state().catalog.names(), findOn));
  }

  async #update(): Promise<void> {
    const { clock, propose } = this.#context;
    const nowMs = clock.nowMs();
    for (const [key, { pair, lastMs }] of this.#paths) {
      if (nowMs - lastMs > expiryMs || this.#aliveRows(pair).length < 2) this.#paths.delete(key);
    }
    await this.#dropPathsToSilentHosts(nowMs);
    // Pings that have failed only briefly also count when the leader chooses which host gets the warning.
    // Otherwise, when nobody can reach db-3, the warning could go to the first host that has reported db-3.
    const paths = [...this.#paths.values()].filter(({ answeredMs }) => answeredMs !== null);
    // A report from before the last update keeps a warning, but does not start a warning: the network may
    // have been repaired since.
    const reported = paths.filter(({ lastMs }) => lastMs >= this.#updatedMs);
    this.#updatedMs = nowMs;
    const closed = this.#closedPorts.closed();
    const lasting = new Set([...closed.keys(), ...reported.filter(isProven).flatMap(({ pair }) => pair)]);
    // A closed port explains the failed pings from and to that host, so these pings put no warning on another
    // host.
    const pairs = paths.map(({ pair }) => pair).filter((pair) => !pair.some((host) => closed.has(host)));
    const observers = new Set(pairs.map(([observer]) => observer));
    const wanted = new Map([
      ...hostsToWarn(pairs, (host) => this.#rank(host, observers.has(host))),
      ...closed,
    ]);
    const changed = [...wanted].filter(
      ([node, others]) => lasting.has(node) && this.#isOutdated(node, others),
    );
    const ended = [...this.#warned.keys()].filter(
      (node) =>
        !wanted.has(node) && !this.#closedPorts.isInDoubt(node) && nowMs - this.#sinceMs >= takeOverMs,
    );
    await Promise.all([
      ...changed.slice(0, writesMax).map(([node, others]) => this.#warn(node, others)),
      ...ended.map(async (node) => {
        await propose({ kind: 'catalog.deregister', node, serviceId: '', checkId });
        this.#warned.delete(node);
      }),
    ]);
  }

  /**
   * Has the servers ping the hosts that others cannot reach, and forgets the failed pings to hosts that
   * answer no server. Gossip can list a dead host as alive for a minute, so only an answer shows that the
   * network is at fault. A host is pinged when the first failure is reported, and again when the failures
   * have lasted long enough for a warning.
   */
  async #dropPathsToSilentHosts(nowMs: number): Promise<void> {
    const unproven = [...this.#paths].filter(
      ([, path]) => path.answeredMs === null || (isLasting(path) && !isProven(path)),
    );
    const rows = this.#aliveRows([...new Set(unproven.map(([, { pair }]) => pair[1]))].slice(0, pingsMax));
    const results = await Promise.all(rows.map((row) => askServers(this.#context, row, isAnswer)));
    const hasAnswered = new Map(rows.map(({ name }, n) => [name, results[n]!.answers.some(isAnswer)]));
    for (const [key, path] of unproven) {
      const isRunning = hasAnswered.get(path.pair[1]);
      if (isRunning === false) this.#paths.delete(key);
      if (isRunning !== true) continue;
      // If the first ping had to wait for its turn, the host may have been down in the meantime.
      if (path.answeredMs === null) path.firstMs = Math.max(path.firstMs, nowMs - intervalMs);
      path.answeredMs = nowMs;
    }
  }

  /**
   * Whether the warning fails to name one of these hosts. A warning that names too many hosts is not
   * rewritten, because after a repair the reports expire one by one.
   */
  #isOutdated(node: string, others: readonly string[]): boolean {
    const named = new Set(this.#warned.get(node)?.split('\n'));
    return others.some((other) => !named.has(other));
  }

  /**
   * Decides which of two hosts that cannot reach each other gets the warning, if both have equally many
   * broken paths. A host that already has the warning ranks highest, then a client agent, then a server. With
   * access control, a client agent that reports failed pings precedes all of these, so that the word of one
   * host puts no warning on another host.
   */
  #rank(host: string, isObserver: boolean): number {
    const { catalog, servers } = this.#context.state();
    const isClient = !servers.has(catalog.node(host)?.id ?? '');
    const rank = this.#warned.has(host) ? 2 : Number(isClient);
    return this.#context.hasAccessControl && isClient && isObserver ? rank + 2 : rank;
  }

  async #warn(name: string, others: readonly string[]): Promise<void> {
    const [pinged] = this.#aliveRows([name]);
    if (pinged === undefined) return;
    const { answers } = await askServers(this.#context, pinged);
    const [row] = this.#aliveRows([name]);
    const failing = this.#aliveRows(others);
    if (row === undefined || failing.length === 0 || !answers.some(isAnswer)) return;
    const reaching = answers
      .filter(({ server, result }) => result === 'answered' && server !== name && !others.includes(server))
      .map(({ server }) => server);
    // No server can ping a host behind NAT. A server cannot become a remote agent, and so gets no such
    // advice.
    const mayBeBehindNat = reaching.length === 0 && !this.#context.state().servers.has(row.id);
    const text = warningText(name, failing, this.#aliveRows(reaching.sort()));
    const output = mayBeBehindNat ? `${text} ${firewallAdvice} ${remoteAgentAdvice}` : text;
    const check = builtInRow(builtInChecks.reachability, 'warning', output);
    const { id, address, datacenter, taggedAddresses, meta } = row;
    const node = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
    const checks = [{ ...check, node: name, serviceName: '', serviceTags: [] }];
    await this.#context.propose({ kind: 'catalog.register', node, service: null, checks });
    this.#warned.set(name, others.join('\n'));
  }

  #aliveRows(names: readonly string[]): NodeRow[] {
    const { catalog } = this.#context.state();
    return names
      .flatMap((name) => catalog.node(name) ?? [])
      .filter((row) => row.state === 'alive' && !row.external && row.remote === undefined);
  }
}

function isLasting({ firstMs, lastMs, failures }: BrokenPath): boolean {
  return lastMs - firstMs >= lastingMs && failures >= failuresMin;
}

/**
 * Whether the pings have failed for long enough, and the node has answered a server at the start and at the
 * end of that time.
 */
function isProven(path: BrokenPath): boolean {
  return isLasting(path) && path.answeredMs !== null && path.answeredMs >= path.firstMs + lastingMs;
}
