/**
 * Finds the running client agents to which no server can connect, as behind NAT or a firewall. Gossip's pings
 * do not show that: in a small cluster, the host's own packets keep a stateful firewall open for all members.
 * So the servers test the gossip port from new sockets, as they do for `rollcall doctor`.
 */
import { isExpected } from '../../../proto/errors.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import type { NodeRow } from '../../../proto/schema/catalog.ts';
import { isEnrolledAgent } from '../../state/catalog/verified-address.ts';
import type { LivenessContext } from './context.ts';
import { hasRollcallAgent } from './facts.ts';
import { askServers, isAnswer } from './verify.ts';

const intervalMs = 4_000;
/** The shortest time between two tests of a host whose port was open. */
const retestMs = 600_000;
/**
 * Maximum number of hosts in doubt, and of other hosts, that are tested in one interval. A server runs at
 * most 64 tests at once.
 */
const testsMax = 16;
/**
 * The port counts as closed after this many tests in a row, each followed by an answer of the agent. A paused
 * host fails a test too.
 */
const failuresMin = 3;
/**
 * If the servers reach none of more than this many hosts, the fault is probably at the servers. The failed
 * pings of gossip then decide which host gets a warning. With fewer hosts, a firewall on each of them is more
 * likely.
 */
const allClosedMax = 10;
/** Longer than a test, which takes up to 3 s. */
const timeoutMs = 5_000;

interface Doubt {
  readonly key: string;
  readonly failures: number;
  /** The names of the servers that could not connect. */
  readonly servers: readonly string[];
}

export class ClosedPorts {
  readonly #context: LivenessContext;
  /**
   * The hosts whose last test has failed, by name. The host that has waited longest for a test comes first.
   */
  readonly #doubts = new Map<string, Doubt>();
  /** The other hosts that wait for a test. */
  readonly #queue = new Set<string>();
  /** The last test of each of the other hosts, oldest first. */
  readonly #tested = new Map<string, { readonly key: string; readonly atMs: number }>();
  /** Whether a server has reached any host, in the previous and in the current interval. */
  #hasReached = { before: false, now: false };

  /** Runs until `signal` aborts at the end of the term. */
  constructor(context: LivenessContext, signal: AbortSignal) {
    this.#context = context;
    void every({ clock: context.clock, signal, intervalMs }, () => this.#testNext());
  }

  /**
   * Queues a test, unless the node is no client agent, or was tested recently and has neither returned nor
   * moved since.
   */
  consider(node: string): void {
    const row = this.#client(node);
    if (row === undefined || this.#doubts.has(node) || this.#tested.get(node)?.key === keyOf(row)) return;
    this.#queue.add(node);
  }

  /** Tests the node before those in the queue, because an earlier leader may have found its port closed. */
  doubt(node: string): void {
    const row = this.#client(node);
    if (row !== undefined && !this.#doubts.has(node))
      this.#doubts.set(node, { key: keyOf(row), failures: 0, servers: [] });
  }

  /** Whether the node's port is closed, or may turn out to be closed. */
  isInDoubt(node: string): boolean {
    return this.#doubts.has(node);
  }

  /** Returns the hosts whose port is closed, each with the servers that could not connect. */
  closed(): Map<string, readonly string[]> {
    const closed = [...this.#doubts].filter(([node, { key, failures }]) => {
      const row = this.#client(node);
      return failures >= failuresMin && row !== undefined && keyOf(row) === key;
    });
    return new Map(closed.map(([node, { servers }]) => [node, servers]));
  }

  async #testNext(): Promise<void> {
    const nowMs = this.#context.clock.nowMs();
    for (const [node, { atMs }] of this.#tested) {
      if (nowMs - atMs < retestMs) break;
      this.#tested.delete(node);
    }
    const nodes = [this.#doubts.keys(), this.#queue].flatMap((names) => [...names].slice(0, testsMax));
    // Another host shows whether the servers can connect at all.
    const [other] = this.#tested.keys();
    if (other !== undefined && [...this.#doubts.values()].some(({ failures }) => failures < failuresMin))
      nodes.push(other);
    this.#hasReached = { before: this.#hasReached.now, now: false };
    await Promise.all([...new Set(nodes)].map((node) => this.#test(node)));
  }

  async #test(node: string): Promise<void> {
    const row = this.#client(node);
    const known = this.#doubts.get(node);
    const doubt = row && (await this.#doubtAfterTest(row, known?.key === keyOf(row) ? known : undefined));
    for (const names of [this.#doubts, this.#queue, this.#tested]) names.delete(node);
    if (doubt !== undefined) this.#doubts.set(node, doubt);
    else if (row !== undefined)
      this.#tested.set(node, { key: keyOf(row), atMs: this.#context.clock.nowMs() });
  }

  /** Returns undefined if a server can connect to the host, and `known` if no server could run the test. */
  async #doubtAfterTest(row: NodeRow, known: Doubt | undefined): Promise<Doubt | undefined> {
    const { name, state, voters } = this.#context;
    const nameOf = (id: string) => state().catalog.nodeById(id)?.name;
    const own = voters().filter((id) => nameOf(id) === name);
    // The leader tests alone first, so that a healthy host costs one test.
    const servers: string[] = [];
    for (const ids of [own, voters().filter((id) => !own.includes(id))]) {
      const results = await Promise.all(ids.map((id) => this.#isOpen(id, row)));
      if (results.includes(true)) {
        this.#hasReached.now = true;
        return undefined;
      }
      servers.push(...ids.filter((_, at) => results[at] === false).flatMap((id) => nameOf(id) ?? []));
      if (servers.length === 0) return known?.failures ? known : undefined;
    }
    // A leader that is cut off from the host proves nothing by itself.
    if (2 * servers.length <= voters().length) return known;
    const failures = known?.failures ?? 0;
    if (failures === failuresMin - 1 && this.#mayServersBeAtFault()) return known;
    const isCounted =
      failures >= failuresMin || (await askServers(this.#context, row, isAnswer)).answers.some(isAnswer);
    return { key: keyOf(row), failures: isCounted ? failures + 1 : 0, servers: servers.sort() };
  }

  /**
   * Whether the servers reach no host at present, although there are more hosts to test or many hosts in
   * doubt.
   */
  #mayServersBeAtFault(): boolean {
    if (this.#hasReached.before) return false;
    return this.#tested.size + this.#queue.size > 0 || this.#doubts.size > allClosedMax;
  }

  /** Whether the server reaches the gossip port by TCP or by UDP; null if the server could not test that. */
  async #isOpen(server: string, row: NodeRow): Promise<boolean | null> {
    const { gossip, testPorts } = this.#context;
    const gossipPort = isEnrolledAgent(row) ? row.settings.gossipPort : gossip.member(row.name)?.port;
    if (!gossipPort) return null;
    const target = { name: row.name, host: row.address, gossipPort, rpcPort: null };
    try {
      const { gossipTcp, gossipUdp } = await testPorts(server, { node: row.name, target }, timeoutMs);
      return gossipTcp || gossipUdp;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return null;
    }
  }

  /** Returns the row of an alive client agent of rollcall. */
  #client(node: string): NodeRow | undefined {
    const { catalog, servers } = this.#context.state();
    const row = catalog.node(node);
    if (row?.state !== 'alive' || row.external || row.remote !== undefined) return undefined;
    // A new row shows that its agent is of rollcall only after the agent's first report.
    const isRollcall = hasRollcallAgent(row) || this.#context.gossip.member(node)?.isRollcall === true;
    return isRollcall && !servers.has(row.id) ? row : undefined;
  }
}

/** The result of a test holds until the host returns or moves. */
function keyOf({ id, life, address }: NodeRow): string {
  return `${id} ${life} ${address}`;
}
