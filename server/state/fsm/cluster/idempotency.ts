/**
 * Stores the results of writes that had an Idempotency-Key. Because the table is replicated, any server can
 * answer a retry with the result of the first attempt. Results expire by cluster time, so that all servers
 * delete the same results at the same Raft entry.
 */

import * as z from 'zod';
import { errorCodes } from '../../../../proto/errors.ts';
import type { IdempotencyKey } from '../../../../proto/rpc/rpc.ts';
import type { CommandResult } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

export interface StoredResult {
  readonly idempotencyKey: IdempotencyKey;
  /** Cluster time of the command, in milliseconds. */
  readonly clusterMs: number;
  readonly result: CommandResult;
}

export interface IdempotencyLimits {
  /** How long a result is kept. Default: 24 h. */
  readonly retentionMs: number;
  /** Maximum number of stored results; the oldest are deleted first. Default: 100,000. */
  readonly resultsMax: number;
}

export const idempotencyLimits: IdempotencyLimits = { retentionMs: 24 * 60 * 60 * 1000, resultsMax: 100_000 };

export class IdempotencyKeys {
  readonly #limits: IdempotencyLimits;
  /**
   * The stored results, oldest first. A Map keeps its insertion order, which is the order of the Raft log.
   */
  readonly #results = new Map<string, StoredResult>();

  constructor(limits: IdempotencyLimits = idempotencyLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#results.size;
  }

  /** Result of the first write with this key, unless it has expired. */
  find(idempotencyKey: IdempotencyKey, clusterMs: number): CommandResult | undefined {
    const kept = this.#results.get(keyOf(idempotencyKey));
    return kept === undefined || this.#isOver(kept, clusterMs) ? undefined : kept.result;
  }

  add(result: StoredResult): void {
    const key = keyOf(result.idempotencyKey);
    this.#results.delete(key);
    this.#results.set(key, result);
    this.#forget(result.clusterMs);
  }

  /** Returns all stored results, oldest first, for a snapshot. */
  all(): StoredResult[] {
    return [...this.#results.values()];
  }

  #forget(clusterMs: number): void {
    for (const [key, kept] of this.#results) {
      if (this.#results.size <= this.#limits.resultsMax && !this.#isOver(kept, clusterMs)) return;
      this.#results.delete(key);
    }
  }

  #isOver(kept: StoredResult, clusterMs: number): boolean {
    return clusterMs - kept.clusterMs > this.#limits.retentionMs;
  }
}

/**
 * Joins client and key with a zero byte. HTTP headers cannot contain that byte, so two different pairs never
 * produce the same string.
 */
function keyOf(idempotencyKey: IdempotencyKey): string {
  return `${idempotencyKey.client}\0${idempotencyKey.key}`;
}

const storedResult: z.ZodType<StoredResult> = z.object({
  idempotencyKey: z.object({ client: z.string(), key: z.string() }),
  clusterMs: z.number(),
  result: z.looseObject({
    kind: z.string(),
    index: count,
    offset: count,
    // No command fails with NO_GOSSIP.
    error: z.object({ code: z.enum(errorCodes).exclude(['NO_GOSSIP']), message: z.string() }).nullable(),
  }),
});

export const idempotencyTable = defineTable({
  name: 'idempotencyKeys',
  empty: () => ({ idempotencyKeys: new IdempotencyKeys() }),
  records: {
    result: {
      schema: storedResult,
      save: ({ idempotencyKeys }) => idempotencyKeys.all(),
      load: ({ idempotencyKeys }, row) => idempotencyKeys.add(row),
    },
  },
  /**
   * Keeps both the snapshot's results and the current results, so that no retry of an earlier write is
   * applied a second time.
   */
  restore({ state }, saved, { shiftMs }) {
    const shifted = saved.idempotencyKeys
      .all()
      .map((row) => ({ ...row, clusterMs: row.clusterMs + shiftMs }));
    const rows = [...shifted, ...state.idempotencyKeys.all()].sort((a, b) => a.clusterMs - b.clusterMs);
    state.idempotencyKeys = new IdempotencyKeys();
    for (const row of rows) state.idempotencyKeys.add(row);
  },
  commands: {},
});
