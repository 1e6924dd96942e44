/** A client that repeats one blocking query, through the reader of an agent. */
import { TableReader } from '../../../agent/link/reads/table-reader.ts';
import { fullAccess } from '../../../proto/acl/access.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { orNull, randomQuery, StoreClient } from './store-client.ts';

const rule = 'blocking query';
/** From a change to the answer, without faults. */
const wakeMsMax = 1_000;

export class WatchClient extends StoreClient {
  readonly #query = randomQuery(this.random);
  readonly #reader = new TableReader('kv', {
    rpc: this.#anyServer(),
    clock: this.process,
    random: this.random,
  });
  /** Of the last answer. */
  #index = 0;

  sendTo(site: string): void {
    this.background(() => this.query(this.#query, 'default', site));
  }

  /** There has been no fault since `calmSinceMs`. The slowest server is `behindMs` behind. */
  checkWoken(calmSinceMs: number, behindMs: number): void {
    const changedMs = this.observer.keys.changedAfter(this.#query, this.#index);
    if (changedMs === null) return;
    this.observer.violations.check(
      this.nowMs <= Math.max(changedMs, calmSinceMs) + behindMs + wakeMsMax,
      rule,
      () =>
        `${this.name} still waits for the ${this.#query.of} ${this.#query.key} at ${this.nowMs} ms, which changed at ${changedMs} ms`,
    );
  }

  protected async round(): Promise<void> {
    const { keys, violations } = this.observer;
    const query = this.#query;
    const since = keys.version;
    const waitMs = this.random.pick([1_000, 300_000]);
    const endMs = this.process.nowMs() + waitMs;
    const options = { mode: this.random.pick(['default', 'consistent'] as const), maxStaleMs: null };
    const blocking = { index: BigInt(this.#index), waitMs, digestOf: undefined };
    const client = {
      token: undefined,
      access: fullAccess,
      renewAccess: async () => {},
      signal: new AbortController().signal,
    };
    const answer = await orNull(this.#reader.block(client, query, options, blocking));
    if (answer === null) return this.pause(50, 200);
    keys.queried(since, query, answer.index, answer.rows.entries);
    if (this.process.nowMs() < endMs) {
      violations.check(
        keys.changedAfter(query, this.#index) !== null,
        rule,
        () => `${this.name} was woken at ${this.nowMs} ms, but the ${query.of} ${query.key} has not changed`,
      );
      this.observer.count('woken queries');
    }
    this.#index = answer.index;
  }

  #anyServer(): Rpc {
    return {
      call: (method, params, options) => this.rpc().call(method, params, options),
      stream: (method, params, options) => this.rpc().stream(method, params, options),
      send: (method, params) => this.rpc().send(method, params),
    };
  }
}
