/**
 * Sends queries and collects the responses. A query is broadcast like a user event, and the responses come
 * back directly. The query stays open until its timeout, because the number of responses is not known in
 * advance.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import {
  queryFlagAck,
  responseFlagAck,
  type SerfQuery,
  type SerfQueryResponse,
} from '../../../../proto/gossip/messages.ts';
import { encodeFilter } from '../../../../proto/gossip/serf/query-filter.ts';
import { encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { Timer } from '../../../../proto/runtime/host.ts';
import { queryTimeoutMs } from '../formulas.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { QueryRequest, QueryResult } from '../membership.ts';
import type { LamportClock } from './lamport.ts';

/** A query to send. By default it goes to all members, requests no acks and uses the default timeout. */
export type QueryOptions = Pick<QueryRequest, 'name' | 'payload'> & Partial<QueryRequest>;

export interface QueryCallbacks {
  /** Called for each response. Return true to end the query early. */
  readonly onResponse?: (from: string, payload: Uint8Array) => boolean;
  readonly onDone: (result: QueryResult) => void;
}

interface PendingQuery {
  readonly query: SerfQuery;
  readonly callbacks: QueryCallbacks;
  readonly acks: Set<string>;
  readonly responses: Map<string, Uint8Array>;
  readonly timer: Timer;
}

/** Maximum number of this agent's queries that can be open at the same time. */
const pendingMax = 256;
const nanosecondsPerMs = 1_000_000;
const idMax = 0x8000_0000;

export interface QuerySenderOptions extends GossipCore {
  readonly clock: LamportClock;
}

export class QuerySender {
  readonly #options: QuerySenderOptions;
  /** The open queries, keyed by Lamport time, which is unique among this agent's queries. */
  readonly #pending = new Map<number, PendingQuery>();

  constructor(options: QuerySenderOptions) {
    this.#options = options;
  }

  /**
   * Opens a query and returns it for the caller to broadcast. Throws BAD_REQUEST if it is too large, and BUSY
   * if too many queries are open.
   */
  start(request: QueryOptions, callbacks: QueryCallbacks): { query: SerfQuery; encoded: Uint8Array } {
    const { clock, config, localNode, random, timers } = this.#options;
    if (this.#pending.size >= pendingMax) {
      throw new ExpectedError('BUSY', 'too many gossip queries are running');
    }
    const { name, payload, nodes = [], tags = {}, ack = false, relayFactor = 0 } = request;
    const timeoutMs = request.timeoutMs || this.#defaultTimeoutMs();
    const filters = Object.entries(tags).map(([tag, expression]) =>
      encodeFilter({ kind: 'tag', tag, expression }),
    );
    if (nodes.length > 0) filters.push(encodeFilter({ kind: 'nodes', nodes }));
    const query: SerfQuery = {
      type: 'serf.query',
      ltime: clock.increment(),
      id: Math.floor(random.unit() * idMax),
      addr: localNode.record.addr,
      port: localNode.record.port,
      sourceNode: localNode.name,
      filters,
      flags: ack ? queryFlagAck : 0,
      relayFactor,
      timeoutNs: Math.round(timeoutMs * nanosecondsPerMs),
      name,
      payload,
    };
    const encoded = encodeSerf(query);
    if (encoded.length > config.queryBytesMax) {
      throw new ExpectedError(
        'BAD_REQUEST',
        `a gossip query may have ${config.queryBytesMax} bytes when encoded; "${name}" has ${encoded.length}`,
      );
    }
    const timer = timers.after(timeoutMs, () => this.#finish(query.ltime));
    this.#pending.set(query.ltime, { query, callbacks, acks: new Set(), responses: new Map(), timer });
    return { query, encoded };
  }

  receiveResponse(response: SerfQueryResponse): void {
    const pending = this.#pending.get(response.ltime);
    if (pending === undefined || pending.query.id !== response.id) {
      this.#options.counters.add('query_responses_late');
      return;
    }
    const { acks, callbacks, responses } = pending;
    // Each member sends at most one ack and one response. Anything beyond that is forged, and is dropped.
    if (acks.size + responses.size > 2 * this.#options.serfMembers.count) return;
    if ((response.flags & responseFlagAck) !== 0) {
      acks.add(response.from);
    } else if (!responses.has(response.from)) {
      const payload = response.payload?.slice() ?? new Uint8Array(0);
      responses.set(response.from, payload);
      if (callbacks.onResponse?.(response.from, payload)) this.#finish(response.ltime);
    }
  }

  stop(): void {
    for (const ltime of this.#pending.keys()) this.#finish(ltime);
  }

  #finish(ltime: number): void {
    const pending = this.#pending.get(ltime);
    if (pending === undefined) return;
    this.#pending.delete(ltime);
    pending.timer.cancel();
    pending.callbacks.onDone({
      acks: [...pending.acks],
      answers: [...pending.responses].map(([from, payload]) => ({ from, payload })),
    });
  }

  #defaultTimeoutMs(): number {
    const { config, serfMembers } = this.#options;
    const present = serfMembers.count - serfMembers.failed.size - serfMembers.left.size;
    return queryTimeoutMs(config.gossipIntervalMs, config.queryTimeoutMultiplier, present);
  }
}
