/**
 * Reads one table of the servers for many clients. The servers filter the rows; this agent only shares calls and streams between clients
 * with the same query and equal rights. A shared call has the token of its first client, which may have been changed or deleted. So the
 * others use its answer only if the server has labeled it with their rights, and otherwise ask with their own tokens.
 */
import type { Access } from '../../proto/acl/access.ts';
import { type ReadTable, readRights } from '../../proto/acl/read-rights.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import { sleep } from '../../proto/notifier.ts';
import type { ReadAnswer, ReadOptions, Rpc, RpcCalls } from '../../proto/rpc.ts';
import { withToken } from '../acl/with-token.ts';
import { IndexStreams } from './index-streams.ts';

/** Delay after a repeated query whose result has not changed. */
const repeatMs = 100;

type Types = {
  [Table in ReadTable]: RpcCalls[`${Table}.query`] extends {
    params: { query: infer Q };
    answer: { rows: infer R };
  }
    ? { query: Q; rows: R }
    : never;
};
type Query<Table extends ReadTable> = Types[Table]['query'] & Types[ReadTable]['query'];
type Rows<Table extends ReadTable> = Types[Table]['rows'];
type Answer<Table extends ReadTable> = ReadAnswer<Rows<Table>>;

export interface ReadClient {
  /** Secret of its token; undefined while access control is off. */
  readonly token: string | undefined;
  /** Its rights as far as this agent knows, for up to `acl.token_ttl`. */
  readonly access: Access;
  /** Updates `access`. Rejects if the token was deleted. */
  renewAccess(): Promise<void>;
  readonly signal: AbortSignal;
}

export interface Blocking<Found> {
  /** Index of the result that the client has. */
  readonly index: bigint;
  readonly waitMs: number;
  /** Returns a text that is equal for answers with equal responses, or undefined if each new index counts as a change. */
  readonly digestOf: ((answer: Found) => Promise<string> | string | undefined) | undefined;
}

interface TableReaderHost {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly random: Random;
}

interface SharedCall<Table extends ReadTable> {
  readonly token: string | undefined;
  readonly answer: Promise<Answer<Table>>;
}

export class TableReader<Table extends ReadTable> {
  readonly #table: ReadTable;
  readonly #host: TableReaderHost;
  readonly #streams: IndexStreams<Rows<Table>>;
  /** Queries of this turn of the event loop; they are sent at its end. */
  #turn: { readonly end: Promise<void>; readonly calls: Map<string, SharedCall<Table>> } | null = null;

  constructor(table: Table, host: TableReaderHost) {
    this.#table = table;
    this.#host = host;
    this.#streams = new IndexStreams(host);
  }

  /** Rejects with the error of the servers, such as NO_LEADER or TOKEN_UNKNOWN. */
  async query(client: ReadClient, query: Query<Table>, options: ReadOptions): Promise<Answer<Table>> {
    const shared = this.#call(this.#groupOf(client), client, query, options);
    if (shared.token === client.token) return shared.answer;
    try {
      const answer = await shared.answer;
      if (this.#isFor(client, answer)) return answer;
    } catch (error) {
      if (!isExpected(error) || error.status !== 403) throw error;
    }
    return this.#call(ownGroup(client), client, query, options).answer;
  }

  /** As `query`, but waits while the index is not higher than that of the client, and while the digest is the same as at that index. */
  async block(
    client: ReadClient,
    query: Query<Table>,
    options: ReadOptions,
    { index, waitMs, digestOf }: Blocking<Answer<Table>>,
  ): Promise<Answer<Table>> {
    const { clock } = this.#host;
    const endMs = clock.nowMs() + waitMs;
    let indexBefore = 0;
    let clientDigest: string | undefined;
    let answer = await this.query(client, query, options);
    for (;;) {
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0 || client.signal.aborted) return answer;
      if (BigInt(answer.index) === index) clientDigest ??= await digestOf?.(answer);
      if (BigInt(answer.index) > index) {
        if (clientDigest === undefined || clientDigest !== (await digestOf?.(answer))) return answer;
      }
      // A stale read can be older than the last reported change: without a delay, it would be repeated all the time.
      if (answer.index === indexBefore) await sleep(clock, Math.min(leftMs, repeatMs), client.signal);
      indexBefore = answer.index;
      const sent = await this.#waitForChange(client, query, answer.index, leftMs);
      await client.renewAccess();
      // A change with a higher index than the leader's answer was committed during this request, so it may come from a follower.
      const isFresh = sent?.knownLeader && options.mode !== 'consistent' && options.maxStaleMs === null;
      answer = isFresh && this.#isFor(client, sent) ? sent : await this.query(client, query, options);
    }
  }

  /** With `down_policy: allow`, any secret is unrestricted on this agent. It must not get the answers for other tokens. */
  #groupOf(client: ReadClient): string {
    return client.access.isUnrestricted ? ownGroup(client) : readRights(this.#table, client.access);
  }

  #isFor(client: ReadClient, { rights }: Answer<Table>): boolean {
    return client.token === undefined || rights === this.#groupOf(client);
  }

  #waitForChange(client: ReadClient, query: Query<Table>, after: number, waitMs: number) {
    const rpc = withToken(this.#host.rpc, client.token);
    const open = (signal: AbortSignal) => rpc.stream(`${this.#table}.indexes`, { query, after }, { signal });
    const key = JSON.stringify(query) + this.#groupOf(client);
    return this.#streams.waitForChange(key, open, after, waitMs, client.signal);
  }

  /** Equal queries of one turn of the event loop share one call. A later query needs its own, or it could miss a change before it. */
  #call(
    group: string,
    { token }: ReadClient,
    query: Query<Table>,
    { mode, maxStaleMs }: ReadOptions,
  ): SharedCall<Table> {
    const turn = this.#turn ?? this.#startTurn();
    const key = JSON.stringify([query, mode, maxStaleMs]) + group;
    let call = turn.calls.get(key);
    if (call === undefined) {
      const rpc = withToken(this.#host.rpc, token);
      call = {
        token,
        answer: turn.end.then(() => rpc.call(`${this.#table}.query`, { query, mode, maxStaleMs })),
      };
      turn.calls.set(key, call);
    }
    return call;
  }

  #startTurn() {
    const end = new Promise<void>((resolve) => {
      setImmediate(() => {
        this.#turn = null;
        resolve();
      });
    });
    this.#turn = { end, calls: new Map() };
    return this.#turn;
  }
}

function ownGroup({ token }: ReadClient): string {
  return `token ${token}`;
}
