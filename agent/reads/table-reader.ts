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
import type { IndexChange, ReadAnswer, ReadOptions, ReadVersion, Rpc, RpcCalls } from '../../proto/rpc.ts';
import { withToken } from '../acl/with-token.ts';
import { catalogRows } from './catalog-rows.ts';
import { IndexStreams } from './index-streams.ts';
import { currentVersions } from './versions.ts';
import { type RowFormat, Views } from './views.ts';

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
export type Query<Table extends ReadTable> = Types[Table]['query'] & Types[ReadTable]['query'];
type Rows<Table extends ReadTable> = Types[Table]['rows'] & object;
export type Answer<Table extends ReadTable> = ReadAnswer<Rows<Table>>;

/** The tables whose servers can send only the changes of a result. */
const rowFormats: { [Table in ReadTable]?: RowFormat<Rows<Table>> } = { catalog: catalogRows };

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
  readonly #streams: IndexStreams<Query<Table>, Rows<Table>>;
  readonly #views: Views<Rows<Table>> | undefined;
  /** Queries of this turn of the event loop; they are sent at its end. */
  #turn: { readonly end: Promise<void>; readonly calls: Map<string, SharedCall<Table>> } | null = null;

  constructor(table: Table, host: TableReaderHost) {
    this.#table = table;
    this.#host = host;
    this.#streams = new IndexStreams({
      clock: host.clock,
      random: host.random,
      // Indexes are the same for all tokens, and the anonymous one cannot be deleted.
      leaderVersions: (queries) =>
        currentVersions(withToken(host.rpc, ''), table, queries, { mode: 'default', maxStaleMs: null }),
    });
    const format = rowFormats[table];
    this.#views = format && new Views(host.clock, format);
  }

  /** Rejects with the error of the servers, such as NO_LEADER or TOKEN_UNKNOWN. `earlier` is a result of the same query. */
  async query(
    client: ReadClient,
    query: Query<Table>,
    options: ReadOptions,
    earlier?: Answer<Table>,
  ): Promise<Answer<Table>> {
    const shared = this.#call(this.#groupOf(client, query), client, query, options, earlier);
    if (shared.token === client.token) return shared.answer;
    try {
      const answer = await shared.answer;
      if (this.#isFor(client, query, answer)) return answer;
    } catch (error) {
      if (!isExpected(error) || error.status !== 403) throw error;
    }
    return this.#call(ownGroup(client), client, query, options, earlier).answer;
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
      const key = keyOf(this.#groupOf(client, query), query, options);
      const isUsable = isFresh && this.#isFor(client, query, sent);
      const updated = isUsable
        ? await (this.#views ? this.#views.update(key, answer, sent) : sent)
        : undefined;
      answer = updated ?? (await this.query(client, query, options, answer));
    }
  }

  /** With `down_policy: allow`, any secret is unrestricted on this agent. It must not get the answers for other tokens. */
  #groupOf(client: ReadClient, query: Query<Table>): string {
    const service = this.#table === 'catalog' && 'name' in query ? query.name : undefined;
    return client.access.isUnrestricted ? ownGroup(client) : readRights(this.#table, client.access, service);
  }

  #isFor(client: ReadClient, query: Query<Table>, { rights }: Answer<Table>): boolean {
    return client.token === undefined || rights === this.#groupOf(client, query);
  }

  #waitForChange(client: ReadClient, query: Query<Table>, after: number, waitMs: number) {
    const rpc = withToken(this.#host.rpc, client.token);
    const open = (signal: AbortSignal) =>
      rpc.stream(`${this.#table}.indexes`, { query, after } as never, { signal }) as AsyncIterable<
        IndexChange<Rows<Table>>
      >;
    const key = JSON.stringify(query) + this.#groupOf(client, query);
    return this.#streams.waitForChange(key, query, open, after, waitMs, client.signal);
  }

  /** Equal queries of one turn of the event loop share one call. A later query needs its own, or it could miss a change before it. */
  #call(
    group: string,
    { token }: ReadClient,
    query: Query<Table>,
    { mode, maxStaleMs }: ReadOptions,
    earlier: Answer<Table> | undefined,
  ): SharedCall<Table> {
    const turn = this.#turn ?? this.#startTurn();
    const key = keyOf(group, query, { mode, maxStaleMs });
    let call = turn.calls.get(key);
    if (call === undefined) {
      const rpc = withToken(this.#host.rpc, token);
      const send = (have: ReadVersion | undefined) =>
        rpc.call(`${this.#table}.query`, { query, mode, maxStaleMs, have } as never) as Promise<
          Answer<Table>
        >;
      call = {
        token,
        answer: turn.end.then(() => this.#views?.read(key, send, earlier) ?? send(undefined)),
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

/** Stale reads have views of their own, because a follower cannot update a view that is newer than its state. */
function keyOf(group: string, query: unknown, { mode, maxStaleMs }: ReadOptions): string {
  return JSON.stringify([query, mode, maxStaleMs]) + group;
}

function ownGroup({ token }: ReadClient): string {
  return `token ${token}`;
}
