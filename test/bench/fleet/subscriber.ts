/** Reads the whole event log, and compares it with the changes that the driver has caused. */
import { connect } from '../../../agent/api/client/index.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { CheckChange } from './messages.ts';

export class Subscriber {
  readonly counts = {
    events: 0,
    gaps: 0,
    outOfOrder: 0,
    changesMade: 0,
    changesReceived: 0,
    otherFailures: 0,
    /** Events that say that a TTL check passes again, although no such change is expected. */
    otherRecoveries: 0,
  };
  /** From each change to its event, in the order of arrival. */
  readonly delaysMs: number[] = [];
  /** The node of each of `delaysMs`. */
  readonly changedNodes: string[] = [];
  /** Nodes whose HTTP check has passed. */
  readonly joined = new Set<string>();
  /** When `node.failed` arrived, by node. */
  readonly failedAtMs = new Map<string, number>();
  readonly recovered = new Set<string>();
  /** By `NODE/CHECK`, oldest first. */
  readonly #expected = new Map<string, Array<{ status: string; atMs: number }>>();
  #offset = 0;

  /** Changes whose events have not arrived. */
  get missing(): number {
    return this.counts.changesMade - this.counts.changesReceived;
  }

  expect({ node, check, status }: CheckChange): void {
    const key = `${node}/${check}`;
    this.#expected.set(key, [...(this.#expected.get(key) ?? []), { status, atMs: performance.now() }]);
    this.counts.changesMade++;
  }

  async follow(urls: readonly string[], headers: Readonly<Record<string, string>> = {}): Promise<void> {
    for await (const record of connect(urls, { headers }).events({ after: 0 })) {
      // The message that announces a change may be read in the same turn of the event loop.
      if ('Offset' in record) setImmediate(() => this.#receive(record));
      else this.counts.gaps++;
    }
  }

  #receive({ Offset, Kind, Node, Check, From, To, Output }: HealthEvent): void {
    this.counts.events++;
    if (Offset !== this.#offset + 1) this.counts.outOfOrder++;
    this.#offset = Offset;
    if (Kind === 'node.failed') this.failedAtMs.set(Node, performance.now());
    if (Kind === 'node.recovered') this.recovered.add(Node);
    if (!Kind.startsWith('check.')) return;
    if (Check === 'http' && To === 'passing') this.joined.add(Node);
    const key = `${Node}/${Check}`;
    const expected = this.#expected.get(key);
    if (expected?.[0]?.status === To) {
      this.counts.changesReceived++;
      this.delaysMs.push(performance.now() - expected.shift()!.atMs);
      this.changedNodes.push(Node);
      if (expected.length === 0) this.#expected.delete(key);
    } else if (['warning', 'critical', 'stale'].includes(To) && this.counts.otherFailures++ < 5) {
      console.log(`  not caused by the driver: ${key} is ${To}: ${Output}`);
    } else if (Check.startsWith('ttl-') && From === 'critical' && To === 'passing') {
      this.counts.otherRecoveries++;
    }
  }
}
