/**
 * Limits how many events and bytes each writer may add, so that one host, token or cron URL cannot push
 * everybody else's events out of the event log. Each writer has one token bucket for events and one for
 * bytes. A write is accepted as long as the buckets are not empty, and may take them below zero, so even a
 * very large write eventually succeeds.
 *
 * The buckets are kept in the leader's memory and belong to the name of a node, token or cron job. A host
 * therefore gains nothing by reconnecting, calling another server or starting a new journal of changes. A new
 * leader starts with full buckets.
 */
import { ExpectedError } from '../../proto/errors.ts';
import { anyOf, Notifier, sleep } from '../../proto/runtime/tasks/notifier.ts';
import { every, idleWhile } from '../../proto/runtime/tasks/tasks.ts';
import { builtInChecks } from '../../proto/schema/built-in-checks.ts';
import type { NodeLimits } from '../../proto/schema/node-limits.ts';
import { dataSize } from '../state/catalog/data-size.ts';
import type { LeaderContext } from './context.ts';
import { retentionDefaults } from './retention.ts';

/**
 * The writer whose rate limit a write counts against. Each writer has its own token buckets, so that no
 * writer can delay the changes of another.
 *
 *   node      the agent of the node, and every token that may write the node
 *   targets   the agent of the node, for its results of targets (hosts or URLs without an agent)
 *   token     a token that may write only services, on any node; `node` is the node that this write changes
 *   cron      the URL of the cron job with this name
 *   silences  the host, for adding and removing its own silences. Each such write makes the leader look at all problems
 */
export type Writer =
  | { readonly kind: 'node' | 'targets' | 'cron' | 'silences'; readonly node: string }
  | { readonly kind: 'token'; readonly node: string; readonly accessorId: string };

/**
 * The number of events and bytes that a write takes from the writer's two token buckets. An empty bucket
 * blocks the write only if the write's cost for that bucket is above zero.
 */
export interface Cost {
  readonly events: number;
  readonly bytes: number;
}

const units = ['events', 'bytes'] as const;
/**
 * Minimum number of bytes charged for a write, because every Raft entry costs time and disk space, however
 * small it is.
 */
const writeBytesMin = 1024;
/**
 * The rate limits of a cron job, as a fraction of the rate limits of a node. A cron job may use five minutes'
 * worth (`cronBurstSeconds`) at once, which is 60 events by default.
 */
const cronShare = 0.01;
const cronBurstSeconds = 300;
/**
 * Maximum events and bytes per second for one writer, even while its token buckets are full. Without this
 * cap, one host could keep the leader so busy that other hosts' events are delayed. At this rate, 2,000
 * failed checks with short outputs are written within half a second.
 */
const topSpeed: Cost = { events: 4_000, bytes: 2 * 1024 * 1024 };
/**
 * A writer may exceed the maximum rate `topSpeed` by this many milliseconds' worth of writes before it has to
 * wait. This keeps small writes from ever being delayed.
 */
const headStartMs = 100;
/** Time without a refused write after which the rate limit warning ends. */
const quietMs = 60_000;
const tickMs = 1_000;

/** The refill rates (per second) and the sizes of a writer's token buckets. */
interface Allowance {
  readonly rate: Cost;
  readonly burst: Cost;
}

interface Account {
  readonly writer: Writer;
  readonly allowance: Allowance;
  readonly balance: Record<keyof Cost, number>;
  updatedMs: number;
  /** The time at which the writer's past writes would have finished if they had run at `topSpeed`. */
  busyUntilMs: number;
  /**
   * The writer's current rate limit warning, if any. A token may write to many nodes, and the warning is
   * shown only on the node of its first refused write.
   */
  warning: { readonly output: string; readonly node: string; untilMs: number } | null;
}

type Leader = Pick<LeaderContext, 'clock' | 'state' | 'onChange' | 'propose' | 'retention'>;

/** The cost of a Raft command that causes up to `events` events. */
export function costOf(command: object, events: number): Cost {
  return { events, bytes: Math.max(writeBytesMin, dataSize(command)) };
}

export class RateLimits {
  readonly #leader: Leader;
  readonly #limits: NodeLimits;
  readonly #accounts = new Map<string, Account>();
  /** Wakes the idle task at a refusal, which does not change the state. */
  readonly #refused: Notifier;

  constructor(leader: Leader, limits: NodeLimits) {
    this.#leader = leader;
    this.#limits = limits;
    this.#refused = new Notifier(leader.clock);
  }

  /**
   * Starts adding and removing the `_agent_rate_limit` warning checks, until `signal` aborts at the end of
   * the term.
   */
  start(signal: AbortSignal): void {
    const { clock } = this.#leader;
    // Keep the previous leader's warnings until this leader has had time to see whether those writers still
    // exceed their limits.
    const endsFromMs = clock.nowMs() + quietMs;
    const isIdle = () => this.#accounts.size === 0 && this.#warnedNodes().length === 0;
    const idle = idleWhile(isIdle, anyOf(this.#leader.onChange, this.#refused.subscribe));
    void every({ clock, signal, intervalMs: tickMs, idle }, () => this.#update(clock.nowMs() >= endsFromMs));
  }

  /**
   * Takes the cost from the buckets. Throws RATE_LIMITED, with `retryAfterMs` in its data, if one of them is
   * empty.
   */
  take(writer: Writer, cost: Cost): void {
    this.#take(this.#account(writer), writer, cost);
  }

  /**
   * Counts an event that the leader writes because the suppression of one of the node's problems has changed.
   * Otherwise a host with 2,000 failing checks could replace the whole event log in minutes, by turning
   * maintenance on and off.
   */
  countSuppression(node: string): void {
    const { balance } = this.#account({ kind: 'node', node });
    balance.events -= 1;
  }

  #take(account: Account, writer: Writer, cost: Cost): void {
    const { balance } = account;
    const empty = units.find((unit) => cost[unit] > 0 && balance[unit] < 1);
    if (empty === undefined) {
      balance.events -= cost.events;
      balance.bytes -= cost.bytes;
      return;
    }
    const { rate } = account.allowance;
    const retryAfterMs = Math.ceil((1_000 * (1 - account.balance[empty])) / rate[empty]);
    const output = limitText(writer, empty, rate[empty]);
    account.warning ??= { output, node: writer.node, untilMs: 0 };
    account.warning.untilMs = account.updatedMs + retryAfterMs + quietMs;
    this.#refused.notify();
    throw new ExpectedError('RATE_LIMITED', output, { data: { retryAfterMs } });
  }

  /**
   * Runs `write` if the writer's buckets allow it, and otherwise rejects with RATE_LIMITED. The estimated
   * cost is charged first, so that parallel writes cannot all slip through, and is corrected to the real
   * number of events afterwards. `write` is delayed if the same writer has just made large writes, for
   * example by 0.4 s after 1 MiB.
   */
  async write<Result extends { readonly eventCount?: number }>(
    writer: Writer,
    estimate: Cost,
    write: () => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#leader;
    const before = this.#account(writer);
    this.#take(before, writer, estimate);
    const waitMs = before.busyUntilMs - headStartMs - before.updatedMs;
    let events = 0;
    try {
      if (waitMs > 0) await sleep(clock, waitMs);
      const result = await write();
      events = result.eventCount ?? 0;
      return result;
    } finally {
      // Look the account up again, because `#update` may have forgotten it during a slow write.
      const account = this.#account(writer);
      const { rate } = account.allowance;
      const seconds = Math.max(
        events / Math.max(topSpeed.events, rate.events),
        estimate.bytes / Math.max(topSpeed.bytes, rate.bytes),
      );
      account.balance.events += estimate.events - events;
      account.busyUntilMs = Math.max(account.busyUntilMs, account.updatedMs) + seconds * 1_000;
    }
  }

  /**
   * Returns the refill rates and sizes of a writer's token buckets. A node may write an eighth of the event
   * log's capacity at once. That is 125,000 events by default, more than an agent can have queued after an
   * outage. Even with a small event log, a node may add the maximum number of services and checks and change
   * each of them once.
   */
  #allowance({ kind }: Writer): Allowance {
    const { rowsMax, bytesMax, eventsPerSecond, bytesPerSecond } = this.#limits;
    if (kind === 'cron' || kind === 'silences') {
      const rate = { events: eventsPerSecond * cronShare, bytes: bytesPerSecond * cronShare };
      return {
        rate,
        burst: { events: rate.events * cronBurstSeconds, bytes: rate.bytes * cronBurstSeconds },
      };
    }
    const { eventsMax = retentionDefaults.eventsMax } = this.#leader.retention;
    return {
      rate: { events: eventsPerSecond, bytes: bytesPerSecond },
      burst: { events: Math.max(2 * rowsMax, eventsMax / 8), bytes: 1.5 * bytesMax },
    };
  }

  /** Returns the writer's rate limit state, with its token buckets refilled up to now. */
  #account(writer: Writer): Account {
    const nowMs = this.#leader.clock.nowMs();
    const key = `${writer.kind} ${writer.kind === 'token' ? writer.accessorId : writer.node}`;
    const known = this.#accounts.get(key);
    if (known !== undefined) {
      refill(known, nowMs);
      return known;
    }
    const allowance = this.#allowance(writer);
    const balance = { ...allowance.burst };
    const account = { writer, allowance, balance, updatedMs: nowMs, busyUntilMs: nowMs, warning: null };
    this.#accounts.set(key, account);
    return account;
  }

  /**
   * Forgets the writers whose token buckets are full again. Then adds or removes the rate limit warning
   * checks in the catalog, so that they match the writers that are currently limited.
   */
  async #update(mayEnd: boolean): Promise<void> {
    const { state, propose } = this.#leader;
    const wanted = new Map<string, string>();
    const nowMs = this.#leader.clock.nowMs();
    for (const [key, account] of this.#accounts) {
      refill(account, nowMs);
      if (account.warning !== null && account.warning.untilMs <= account.updatedMs) account.warning = null;
      const { burst } = account.allowance;
      if (account.warning !== null) wanted.set(account.warning.node, account.warning.output);
      else if (units.every((unit) => account.balance[unit] >= burst[unit])) this.#accounts.delete(key);
    }
    const { catalog } = state();
    const warned = new Set(this.#warnedNodes());
    const begun = [...wanted.keys()].filter(
      (node) => !warned.has(node) && (catalog.node(node)?.state ?? 'left') !== 'left',
    );
    const ended = [...warned].filter((node) => mayEnd && !wanted.has(node));
    await Promise.all(
      [...begun, ...ended].map((node) =>
        propose({ kind: 'node.rateWarning', node, output: wanted.get(node) ?? '' }),
      ),
    );
  }

  #warnedNodes(): string[] {
    const { catalog } = this.#leader.state();
    const candidates = [...catalog.lookups.checkStatus.nodes('warning').keys()];
    return candidates.filter((node) => catalog.check(node, builtInChecks.rateLimit.id) !== undefined);
  }
}

function refill(account: Account, nowMs: number): void {
  const { balance } = account;
  const { rate, burst } = account.allowance;
  const seconds = (nowMs - account.updatedMs) / 1_000;
  balance.events = Math.min(burst.events, balance.events + seconds * rate.events);
  balance.bytes = Math.min(burst.bytes, balance.bytes + seconds * rate.bytes);
  account.updatedMs = nowMs;
}

function limitText(writer: Writer, unit: keyof Cost, perSecond: number): string {
  const key = `limits.node_${unit}_per_second`;
  const limit = `its limit of ${Math.round(perSecond * 60)} ${unit} a minute`;
  const raise = `or raise ${key} on all servers.`;
  const { node } = writer;
  switch (writer.kind) {
    case 'node':
      return `${node} has reached ${limit}. Its changes wait in its journal, so its checks may be out of date, and writes of the catalog API get status 429. Find the cause with \`rollcall events --node ${node}\`, ${raise}`;
    case 'targets':
      return `${node} has reached ${limit} for the results of targets, so some of its results are not used. Find the targets that keep changing with \`rollcall events\`, ${raise}`;
    case 'token':
      return `The token ${writer.accessorId} has reached ${limit} in the catalog, so its writes get status 429. Stop the client that uses it, ${raise}`;
    case 'silences':
      return `${node} has reached ${limit} for its own silences. Add and remove silences less often, ${raise}`;
    case 'cron':
      return `The URL of the cron job ${node} has reached ${limit}. Some reports get status 429, so its status may be out of date. Call the URL less often, ${raise}`;
  }
}
