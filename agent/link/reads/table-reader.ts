/**
 * Reads one table, such as the catalog or the KV store, from the servers on behalf of many API clients. The
 * servers filter the rows by token. This agent only shares calls and streams between clients that have the
 * same query and equal permissions. A shared call carries the token of its first client, and that token may
 * have been changed or deleted since the agent cached its permissions. The other clients therefore only use
 * the answer if the server has labeled it with their own permissions, and otherwise ask again with their own
 * tokens.
 */
import type { Access } from '../../../proto/acl/access.ts';
import { type ReadTable, readRights } from '../../../proto/acl/read-rights.ts';
import { isExpected } from '../../../proto/errors.ts';
import type {
  IndexChange,
  ReadAnswer,
  ReadOptions,
  ReadVersion,
  Rpc,
  RpcCalls,
} from '../../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { withToken } from '../servers/with-token.ts';
import { catalogRows } from './catalog-rows.ts';
import { IndexStreams } from './index-streams.ts';
import { currentVersions } from './versions.ts';
import { type RowFormat, Views } from './views.ts';

/**
 * Pause before a blocking query asks the server again, if the last answer had the same index as the answer
 * before.
 */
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

/** The tables for which the servers can send just the changes of a result, with the format of their rows. */
const rowFormats: { [Table in ReadTable]?: RowFormat<Rows<Table>> } = { catalog: catalogRows };

export interface ReadClient {
  /** Secret of the client's token; undefined while access control is off. */
  readonly token: string | undefined;
  /** The client's permissions as this agent has cached them. They may be up to `acl.token_ttl` old. */
  readonly access: Access;
  /** Updates `access`. Rejects if the token was deleted. */
  renewAccess(): Promise<void>;
  readonly signal: AbortSignal;
}

export interface Blocking<Found> {
  /** Index of the result that the client has. */
  readonly index: bigint;
  readonly waitMs: number;
  /**
   * Returns a digest of the HTTP response for an answer. If the digest is unchanged, the blocking query keeps
   * waiting although the index has risen. Without a digest, each new index counts as a change.
   */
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
  /**
   * The calls that were requested in the current turn of the event loop. They are sent when the turn ends.
   */
  #turn: { readonly end: Promise<void>; readonly calls: Map<string, SharedCall<Table>> } | null = null;

  constructor(table: Table, host: TableReaderHost) {
    this.#table = table;
    this.#host = host;
    this.#streams = new IndexStreams({
      clock: host.clock,
      random: host.random,
      // Ask with the anonymous token, which cannot be deleted. Indexes are the same for all tokens.
      leaderVersions: (queries) =>
        currentVersions(withToken(host.rpc, ''), table, queries, { mode: 'default', maxStaleMs: null }),
    });
    const format = rowFormats[table];
    this.#views = format && new Views(host.clock, format);
  }

  /**
   * Runs a query for a client. `earlier` is a previous result of the same query, which lets the server send
   * only the changes. Rejects with the servers' error, such as NO_LEADER or TOKEN_UNKNOWN.
   */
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

  /**
   * Runs a blocking query. It returns when `waitMs` is over, or when the result has a higher index than the
   * client's. If `digestOf` shows that the response is still the same as at the client's index, it keeps
   * waiting.
   */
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
      // Pause if the index has not moved. A stale read can lag behind the change that the stream reported,
      // and would otherwise be repeated in a tight loop.
      if (answer.index === indexBefore) await sleep(clock, Math.min(leftMs, repeatMs), client.signal);
      indexBefore = answer.index;
      const sent = await this.#waitForChange(client, query, answer.index, leftMs);
      await client.renewAccess();
      // The result from the stream is fresh enough even if it comes from a follower. Its index is higher than
      // the leader's earlier answer, so the change was committed during this request.
      const isFresh = sent?.knownLeader && options.mode !== 'consistent' && options.maxStaleMs === null;
      const key = keyOf(this.#groupOf(client, query), query, options);
      const isUsable = isFresh && this.#isFor(client, query, sent);
      const updated = isUsable
        ? await (this.#views ? this.#views.update(key, answer, sent) : sent)
        : undefined;
      answer = updated ?? (await this.query(client, query, options, answer));
    }
  }

  /**
   * Returns the key of the group of API clients that may share an answer. Normally the key is derived from
   * the client's permissions. A client that seems unrestricted is grouped by its token instead: with
   * `down_policy: allow`, this agent treats any secret as unrestricted while the servers are unreachable, and
   * such a client must not receive answers meant for other tokens.
   */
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

  /**
   * Returns the call for a query, shared with equal queries in the same turn of the event loop. A later query
   * needs its own call, or it could miss a change that was made before it arrived.
   */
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

/**
 * Builds the key under which a call is shared or its result is cached. The key includes the consistency mode,
 * because a follower that serves a stale read cannot send the changes to a cached result that is newer than
 * the follower's own state.
 */
function keyOf(group: string, query: unknown, { mode, maxStaleMs }: ReadOptions): string {
  return JSON.stringify([query, mode, maxStaleMs]) + group;
}

function ownGroup({ token }: ReadClient): string {
  return `token ${token}`;
}
