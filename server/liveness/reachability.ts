/** Keeps the warning `_agent_reachability` on hosts that some members reach and others do not. */
import { builtInChecks, builtInRow } from '../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import { every } from '../../proto/tasks.ts';
import type { LivenessContext } from './context.ts';
import { hostsToWarn, warningText } from './reachability-rules.ts';
import { askServers } from './verify.ts';

const intervalMs = 2_000;
/** Pings must fail for this long, and this often: two lost pings that are 10 s apart do not show that the path was broken in between. */
const lastingMs = 9_000;
const failuresMin = 3;
/** Agents repeat their reports every 5 s while their pings fail. */
const expiryMs = 13_000;
/** A new leader keeps the warnings for this long, until it has the reports. */
const takeOverMs = 20_000;
const pathsMax = 32_768;
/** Warnings that are written in one interval. */
const writesMax = 16;
const checkId = builtInChecks.reachability.id;

interface BrokenPath {
  readonly pair: readonly [observer: string, node: string];
  /** Monotonic milliseconds of the first and the last failed ping. */
  readonly firstMs: number;
  lastMs: number;
  failures: number;
}

export class Reachability {
  readonly #context: LivenessContext;
  readonly #sinceMs: number;
  readonly #paths = new Map<string, BrokenPath>();
  /** Nodes with the warning, and the hosts that it names; '' if an earlier leader wrote it. */
  readonly #warned = new Map<string, string>();
  #updatedMs = 0;

  /** Runs until `signal` aborts at the end of the term. */
  constructor(context: LivenessContext, signal: AbortSignal) {
    const { clock } = context;
    this.#context = context;
    this.#sinceMs = clock.nowMs();
    this.#findWarnings();
    void every({ clock, signal, intervalMs }, () => this.#update());
    // A restored snapshot may have more.
    void every({ clock, signal, intervalMs: 60_000 }, () => this.#findWarnings());
  }

  /** A ping failed. Unless the node is known to run, it may be down, and then the network is not at fault. */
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
      this.#paths.set(key, { pair, firstMs: nowMs, lastMs: nowMs, failures: 1 });
  }

  noteSuccess(observer: string, node: string): void {
    this.#paths.delete(this.#keyOf([observer, node]));
  }

  /** Failed pings from before a host failed and returned do not count afterwards. */
  #keyOf(pair: BrokenPath['pair']): string {
    const { catalog } = this.#context.state();
    return JSON.stringify(pair.map((name) => [name, catalog.node(name)?.life]));
  }

  #findWarnings(): void {
    const { catalog } = this.#context.state();
    for (const { name } of catalog.nodes()) {
      if (catalog.check(name, checkId) === undefined) this.#warned.delete(name);
      else if (!this.#warned.has(name)) this.#warned.set(name, '');
    }
  }

  async #update(): Promise<void> {
    const { clock, propose } = this.#context;
    const nowMs = clock.nowMs();
    for (const [key, { pair, lastMs }] of this.#paths) {
      if (nowMs - lastMs > expiryMs || this.#aliveRows(pair).length < 2) this.#paths.delete(key);
    }
    // New paths count for the choice of the side. Otherwise the first host to report a broken one could get the warning.
    const paths = [...this.#paths.values()];
    // An older report keeps a warning, but starts none: the network may have been repaired since.
    const reported = paths.filter(({ lastMs }) => lastMs >= this.#updatedMs);
    this.#updatedMs = nowMs;
    const lasting = new Set(reported.filter(isLasting).flatMap(({ pair }) => pair));
    const pairs = paths.map(({ pair }) => pair);
    const wanted = hostsToWarn(pairs, (host) => this.#rank(host));
    const changed = [...wanted].filter(
      ([node, others]) => lasting.has(node) && this.#isOutdated(node, others),
    );
    const ended = [...this.#warned.keys()].filter(
      (node) => !wanted.has(node) && nowMs - this.#sinceMs >= takeOverMs,
    );
    await Promise.all([
      ...changed.slice(0, writesMax).map(([node, others]) => this.#warn(node, others)),
      ...ended.map(async (node) => {
        await propose({ kind: 'catalog.deregister', v: 1, node, serviceId: '', checkId });
        this.#warned.delete(node);
      }),
    ]);
  }

  /** Not when hosts are missing: after a repair, the reports expire one by one. */
  #isOutdated(node: string, others: readonly string[]): boolean {
    const named = new Set(this.#warned.get(node)?.split('\n'));
    return others.some((other) => !named.has(other));
  }

  /** A warning stays where it is, and is rather about a client agent than about a server. */
  #rank(host: string): number {
    const { catalog, servers } = this.#context.state();
    return this.#warned.has(host) ? 2 : Number(!servers.has(catalog.node(host)?.id ?? ''));
  }

  async #warn(name: string, others: readonly string[]): Promise<void> {
    const { answers } = await askServers(this.#context, this.#aliveRows([name])[0]!);
    const [row] = this.#aliveRows([name]);
    const failing = this.#aliveRows(others);
    if (row === undefined || failing.length === 0) return;
    const reaching = answers
      .filter(({ server, result }) => result === 'answered' && server !== name && !others.includes(server))
      .map(({ server }) => server);
    const output = warningText(name, failing, this.#aliveRows(reaching.sort()));
    const check = builtInRow(builtInChecks.reachability, 'warning', output);
    const { id, address, datacenter, taggedAddresses, meta } = row;
    const node = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
    const checks = [{ ...check, node: name, serviceName: '', serviceTags: [] }];
    await this.#context.propose({ kind: 'catalog.register', v: 1, node, service: null, checks });
    this.#warned.set(name, others.join('\n'));
  }

  #aliveRows(names: readonly string[]): NodeRow[] {
    const { catalog } = this.#context.state();
    return names
      .flatMap((name) => catalog.node(name) ?? [])
      .filter((row) => row.state === 'alive' && !row.external);
  }
}

function isLasting({ firstMs, lastMs, failures }: BrokenPath): boolean {
  return lastMs - firstMs >= lastingMs && failures >= failuresMin;
}
