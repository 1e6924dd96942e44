/**
 * Limits how many events and bytes each writer may add, so that one host, token or cron URL cannot push the events of the others out
 * of the log. Each writer has a token bucket for events and one for bytes. A write is accepted while its buckets are not empty, and
 * may take them below zero, so a large write is never refused for ever.
 *
 * The buckets are in the memory of the leader, and belong to names, not to connections or journals. So a host gains nothing by
 * reconnecting, by calling another server or by starting a new journal. A new leader begins with full buckets.
 */
import { ExpectedError } from '../../proto/errors.ts';
import { sleep } from '../../proto/notifier.ts';
import { builtInChecks } from '../../proto/schema/built-in-checks.ts';
import type { NodeLimits } from '../../proto/schema/node-limits.ts';
import { every } from '../../proto/tasks.ts';
import { dataSize } from '../catalog/data-size.ts';
import type { LeaderContext } from './context.ts';
import { retentionDefaults } from './retention.ts';

/**
 * Who pays for a write. Each has its own buckets, so that none can delay the changes of another.
 *
 *     node      the agent of the node, and every token that may write the node
 *     targets   the agent of the node, for its results of targets
 *     token     a token that may write only services, on whichever node; `node` is the one of this write
 *     cron      the URL of the cron job with this name
 */
export type Writer =
  | { readonly kind: 'node' | 'targets' | 'cron'; readonly node: string }
  | { readonly kind: 'token'; readonly node: string; readonly accessorId: string };

/** A write needs only the buckets for which its cost is above zero. */
export interface Cost {
  readonly events: number;
  readonly bytes: number;
}

const units = ['events', 'bytes'] as const;
/** Every Raft entry costs time and disk space, however small it is. */
const writeBytesMin = 1024;
/** A cron job has a hundredth of the rates of a node, and may use those of five minutes at once: 60 events by default. */
const cronShare = 0.01;
const cronBurstSeconds = 300;
/**
 * The speed at which a writer may use what it has saved up, per second. At full speed, one host would keep the leader so busy that the
 * events of other hosts are late. For example, 2,000 failed checks with short outputs are written within half a second.
 */
const topSpeed: Cost = { events: 4_000, bytes: 2 * 1024 * 1024 };
/** A writer may be this far ahead of `topSpeed` without waiting, so that small writes never wait. */
const headStartMs = 100;
/** The warning ends after this time without a refused write. */
const quietMs = 60_000;
const tickMs = 1_000;

interface Account {
  readonly writer: Writer;
  readonly balance: Record<keyof Cost, number>;
  updatedMs: number;
  /** When the past writes would have ended at `topSpeed`. */
  busyUntilMs: number;
  /** A token may write to many nodes. Only the node of its first refused write gets the warning. */
  warning: { readonly output: string; readonly node: string; untilMs: number } | null;
}

type Leader = Pick<LeaderContext, 'clock' | 'state' | 'propose' | 'retention'>;

/** The cost of a Raft command that causes up to `events` events. */
export function costOf(command: object, events: number): Cost {
  return { events, bytes: Math.max(writeBytesMin, dataSize(command)) };
}

export class RateLimits {
  readonly #leader: Leader;
  readonly #limits: NodeLimits;
  readonly #accounts = new Map<string, Account>();

  constructor(leader: Leader, limits: NodeLimits) {
    this.#leader = leader;
    this.#limits = limits;
  }

  /** Keeps the warnings `_agent_rate_limit` current, until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    const { clock } = this.#leader;
    // The warnings of an earlier leader stay until this one has had time to see the writers.
    const endsFromMs = clock.nowMs() + quietMs;
    void every({ clock, signal, intervalMs: tickMs }, () => this.#update(clock.nowMs() >= endsFromMs));
  }

  /** Takes the cost from the buckets. Throws RATE_LIMITED, with `retryAfterMs` in its data, if one of them is empty. */
  take(writer: Writer, cost: Cost): void {
    const account = this.#account(writer);
    const { rate } = this.#allowance(writer);
    const empty = units.find((unit) => cost[unit] > 0 && account.balance[unit] < 1);
    if (empty === undefined) {
      for (const unit of units) account.balance[unit] -= cost[unit];
      return;
    }
    const retryAfterMs = Math.ceil((1_000 * (1 - account.balance[empty])) / rate[empty]);
    const output = limitText(writer, empty, rate[empty]);
    account.warning ??= { output, node: writer.node, untilMs: 0 };
    account.warning.untilMs = account.updatedMs + retryAfterMs + quietMs;
    throw new ExpectedError('RATE_LIMITED', output, { data: { retryAfterMs } });
  }

  /**
   * Runs `write` if the writer can pay for it, and otherwise rejects as `take`. The estimated cost is taken first, so that parallel
   * writes cannot pass together. Afterwards it is corrected to the real number of events. After large writes of the same writer,
   * `write` is delayed: by 0.4 s after 1 MiB, for example.
   */
  async write<Result extends { readonly eventCount?: number }>(
    writer: Writer,
    estimate: Cost,
    write: () => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#leader;
    this.take(writer, estimate);
    const waitMs = this.#account(writer).busyUntilMs - headStartMs - clock.nowMs();
    let events = 0;
    try {
      if (waitMs > 0) await sleep(clock, waitMs);
      const result = await write();
      events = result.eventCount ?? 0;
      return result;
    } finally {
      const account = this.#account(writer);
      const { rate } = this.#allowance(writer);
      const used = { events, bytes: estimate.bytes };
      const seconds = Math.max(...units.map((unit) => used[unit] / Math.max(topSpeed[unit], rate[unit])));
      account.balance.events += estimate.events - events;
      account.busyUntilMs = Math.max(account.busyUntilMs, account.updatedMs) + seconds * 1_000;
    }
  }

  /**
   * A node may write an eighth of the event log at once: by default 125,000 events, which is more than a full journal after an outage.
   * With a small log it may still add all its rows and change each of them once.
   */
  #allowance({ kind }: Writer): { rate: Cost; burst: Cost } {
    const { rowsMax, bytesMax, eventsPerSecond, bytesPerSecond } = this.#limits;
    if (kind === 'cron') {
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

  /** The account with what it has earned until now. */
  #account(writer: Writer): Account {
    const nowMs = this.#leader.clock.nowMs();
    const { rate, burst } = this.#allowance(writer);
    const key = `${writer.kind} ${writer.kind === 'token' ? writer.accessorId : writer.node}`;
    const account = this.#accounts.get(key) ?? {
      writer,
      balance: { ...burst },
      updatedMs: nowMs,
      busyUntilMs: nowMs,
      warning: null,
    };
    const seconds = (nowMs - account.updatedMs) / 1_000;
    for (const unit of units)
      account.balance[unit] = Math.min(burst[unit], account.balance[unit] + seconds * rate[unit]);
    account.updatedMs = nowMs;
    this.#accounts.set(key, account);
    return account;
  }

  /** Forgets the accounts that are full again, and makes the warnings in the catalog match the others. */
  async #update(mayEnd: boolean): Promise<void> {
    const { state, propose } = this.#leader;
    const wanted = new Map<string, string>();
    for (const [key, { writer }] of this.#accounts) {
      const account = this.#account(writer);
      if (account.warning !== null && account.warning.untilMs <= account.updatedMs) account.warning = null;
      const { burst } = this.#allowance(writer);
      if (account.warning !== null) wanted.set(account.warning.node, account.warning.output);
      else if (units.every((unit) => account.balance[unit] >= burst[unit])) this.#accounts.delete(key);
    }
    const { catalog } = state();
    const isWarned = (node: string) => catalog.check(node, builtInChecks.rateLimit.id) !== undefined;
    const begun = [...wanted.keys()].filter(
      (node) => !isWarned(node) && (catalog.node(node)?.state ?? 'left') !== 'left',
    );
    const candidates = mayEnd ? [...catalog.lookups.checkStatus.nodes('warning').keys()] : [];
    const ended = candidates.filter((node) => isWarned(node) && !wanted.has(node));
    await Promise.all(
      [...begun, ...ended].map((node) =>
        propose({ kind: 'node.rateWarning', v: 1, node, output: wanted.get(node) ?? '' }),
      ),
    );
  }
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
    case 'cron':
      return `The URL of the cron job ${node} has reached ${limit}. Some reports get status 429, so its status may be out of date. Call the URL less often, ${raise}`;
  }
}
