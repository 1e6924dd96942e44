/**
 * Measures how long gossip needs when many members join, and then many stop answering at once. The same steps
 * run on a simulated cluster (`SimulatedMembers`) and on real sockets (`test/bench/gossip/`).
 */
import { localTags } from '../../../agent/gossip/runtime/member-tags.ts';
import { GossipCluster } from './cluster.ts';

export interface Plan {
  readonly members: number;
  readonly joinsPerSecond: number;
  /** Numbers of the members that stop answering. Never 0, the member that all others join. */
  readonly frozen: readonly number[];
  /** Time between the agreement on the member list and the freeze. */
  readonly restMs: number;
}

/** The member `observer` now lists the member `subject` as alive or as failed. */
export interface Observation {
  readonly observer: number;
  readonly subject: number;
  readonly isAlive: boolean;
  readonly atMs: number;
}

export interface Members {
  nowMs(): number;
  /** Lets time pass, and returns the observations since the last call. */
  wait(durationMs: number): Promise<readonly Observation[]>;
  /**
   * Starts a member, which joins member 0. Resolves when the join has succeeded, or at once in a simulation.
   */
  start(member: number): Promise<void>;
  /** The members keep their sockets open, but answer nothing. */
  freeze(members: readonly number[]): void;
}

export interface Times {
  /** From the first join to the last. */
  readonly joiningMs: number;
  /** From the last join until the member lists together have 99 % of their entries. */
  readonly nearlyAgreedMs: number;
  /** From the last join until every member lists all others as alive. */
  readonly agreedMs: number;
  /** For each frozen member: from the freeze until the first running member lists it as failed. */
  readonly firstKnowsMs: readonly number[];
  /** The same until all running members do. */
  readonly allKnowMs: readonly number[];
  /** Number of members that somebody listed as failed while they ran. */
  readonly falselyFailed: number;
}

const stepMs = 100;
const phaseMsMax = 600_000;

export function memberName(member: number): string {
  return `member-${member}`;
}

export function memberNumber(name: string): number {
  return Number(name.slice('member-'.length));
}

/** The tags of a client agent. Their size decides how many alive messages fit into a packet. */
export function memberTags(member: number): Readonly<Record<string, string>> {
  const nodeId = `00000000-0000-4000-8000-${String(member).padStart(12, '0')}`;
  return localTags({ nodeId, datacenter: 'dc1', server: null });
}

/** `count` numbers of members, evenly spread over the order of joining. */
export function everyNth(members: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => Math.ceil(((index + 1) * (members - 1)) / count));
}

/**
 * Calls `onPhaseEnd` after the agreement and after the detection. Rejects if one of them takes more than ten
 * minutes.
 */
export async function measureMassChanges(
  cluster: Members,
  plan: Plan,
  onPhaseEnd: (phase: 'joins' | 'failures') => Promise<void> = async () => {},
): Promise<Times> {
  const { members, frozen } = plan;
  /** For each member, the members that list it as alive. */
  const listedBy = Array.from({ length: members }, () => new Set<number>());
  const isFrozen = new Set<number>();
  const falselyFailed = new Set<number>();
  const failedMs = new Map<number, number[]>();
  const wait = async (durationMs: number) => {
    for (const { observer, subject, isAlive, atMs } of await cluster.wait(durationMs)) {
      if (observer === subject || isFrozen.has(observer)) continue;
      if (isAlive) listedBy[subject]!.add(observer);
      else {
        listedBy[subject]!.delete(observer);
        if (isFrozen.has(subject)) failedMs.get(subject)!.push(atMs);
        else falselyFailed.add(subject);
      }
    }
  };
  const waitUntil = async (what: string, isDone: () => boolean) => {
    const deadlineMs = cluster.nowMs() + phaseMsMax;
    while (!isDone()) {
      if (cluster.nowMs() > deadlineMs) throw new Error(`timeout: ${what}`);
      await wait(stepMs);
    }
    return cluster.nowMs();
  };

  await cluster.start(0);
  const firstJoinMs = cluster.nowMs();
  const joins: Promise<void>[] = [];
  for (let member = 1; member < members; member++) {
    await wait(Math.max(0, firstJoinMs + (member * 1_000) / plan.joinsPerSecond - cluster.nowMs()));
    joins.push(cluster.start(member));
  }
  await Promise.all(joins);
  const lastJoinMs = cluster.nowMs();
  const listedShare = () => listedBy.reduce((sum, { size }) => sum + size, 0) / (members * (members - 1));
  const nearlyAgreedAtMs = await waitUntil('most members know each other', () => listedShare() >= 0.99);
  const agreedAtMs = await waitUntil('all members know each other', () => listedShare() === 1);
  await wait(plan.restMs);
  await onPhaseEnd('joins');

  for (const member of frozen) {
    isFrozen.add(member);
    failedMs.set(member, []);
    for (const other of frozen) listedBy[other]!.delete(member);
  }
  const frozenAtMs = cluster.nowMs();
  cluster.freeze(frozen);
  await waitUntil('all failures are known', () => frozen.every((member) => listedBy[member]!.size === 0));
  await onPhaseEnd('failures');

  return {
    joiningMs: lastJoinMs - firstJoinMs,
    nearlyAgreedMs: nearlyAgreedAtMs - lastJoinMs,
    agreedMs: agreedAtMs - lastJoinMs,
    firstKnowsMs: [...failedMs.values()].map((times) => Math.min(...times) - frozenAtMs),
    allKnowMs: [...failedMs.values()].map((times) => Math.max(...times) - frozenAtMs),
    falselyFailed: falselyFailed.size,
  };
}

/** The real gossip core with default settings, in virtual time, on a network without packet loss. */
export class SimulatedMembers implements Members {
  readonly #cluster: GossipCluster;

  constructor(seed: string | number) {
    this.#cluster = new GossipCluster({ seed });
  }

  nowMs(): number {
    return this.#cluster.clock.nowMs();
  }

  async wait(durationMs: number): Promise<readonly Observation[]> {
    this.#cluster.runFor(durationMs);
    return this.#cluster.reported.splice(0).flatMap(({ atMs, node, event }) => {
      if (event.kind !== 'change') return [];
      const { name, state } = event.change.member;
      return { observer: memberNumber(node), subject: memberNumber(name), isAlive: state !== 'failed', atMs };
    });
  }

  async start(member: number): Promise<void> {
    const node = this.#cluster.addNode(memberName(member));
    node.tags = { ...memberTags(member) };
    node.start();
    if (member > 0) node.join(this.#cluster.nodes[0]!);
  }

  freeze(members: readonly number[]): void {
    for (const member of members) this.#cluster.nodes[member]!.pause();
  }
}
