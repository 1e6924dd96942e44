/**
 * Receives queries of other members, checks their filters, and sends acks and responses.
 *
 * Each member that matches all filters of a query responds directly to the sender, by UDP. A query beyond the
 * limit for tag filters is gossiped on, but not answered.
 */
import { isExpected } from '../../../../proto/errors.ts';
import { compileRegex, RegexEffort } from '../../../../proto/filter/regex.ts';
import {
  queryFlagAck,
  responseFlagAck,
  type SerfQuery,
  type SerfQueryResponse,
} from '../../../../proto/gossip/messages.ts';
import { decodeFilter } from '../../../../proto/gossip/serf/query-filter.ts';
import { encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { RespondToQuery } from '../gossip-event.ts';
import { ipToText } from '../members/addresses.ts';
import { checksCrc } from '../send/packet-sender.ts';
import type { LamportClock } from './lamport.ts';

interface Slot {
  readonly ltime: number;
  readonly ids: number[];
}

/** Maximum number of queries that are accepted with the same Lamport time. */
const idsPerSlotMax = 256;
/**
 * Maximum number of queries per second whose tag filters are evaluated. Each can take milliseconds, in which
 * no probe is answered.
 */
const tagQueriesPerSecondMax = 32;
const nanosecondsPerMs = 1_000_000;

export interface QueryResponderOptions extends GossipCore {
  readonly clock: LamportClock;
  /** Called for each new query whose filters match this node. */
  readonly onQuery: (query: SerfQuery, respond: RespondToQuery) => void;
}

export class QueryResponder {
  readonly #options: QueryResponderOptions;
  /**
   * Recently received queries, for detecting duplicates. The index is the Lamport time modulo
   * `recentMessagesMax`.
   */
  readonly #recent: (Slot | undefined)[] = [];
  #minTime = 0;
  #tagQueries = { second: 0, count: 0 };

  constructor(options: QueryResponderOptions) {
    this.#options = options;
  }

  /** From now on, ignores queries with a Lamport time below `ltime`. */
  ignoreBefore(ltime: number): void {
    this.#minTime = Math.max(this.#minTime, ltime);
  }

  /** Handles a query. Returns true if the query is new and should be gossiped on. */
  receive(query: SerfQuery): boolean {
    const { clock, config, onQuery, timers } = this.#options;
    if (!clock.witness(query.ltime)) return false;
    if (query.ltime < this.#minTime || query.ltime + config.recentMessagesMax < clock.next) return false;
    if (!this.#remember(query)) return false;
    if (!this.#matches(query)) return true;
    if ((query.flags & queryFlagAck) !== 0) this.#respond(query, responseFlagAck, null);
    const untilMs = timers.nowMs() + query.timeoutNs / nanosecondsPerMs;
    let responded = false;
    onQuery(query, (payload) => {
      if (responded || timers.nowMs() > untilMs) return;
      responded = true;
      this.#respond(query, 0, payload);
    });
    return true;
  }

  #matches(query: SerfQuery): boolean {
    const { localNode } = this.#options;
    const filters = query.filters.map(decodeFilter);
    if (filters.some((filter) => filter?.kind === 'tag') && !this.#admitTagQuery()) return false;
    const effort = new RegexEffort();
    return filters.every((filter) => {
      if (filter === undefined) return false;
      if (filter.kind === 'nodes') return filter.nodes.includes(localNode.name);
      return matchesRegex(filter.expression, localNode.record.tags.get(filter.tag) ?? '', effort);
    });
  }

  #admitTagQuery(): boolean {
    const { counters, timers } = this.#options;
    const second = Math.floor(timers.nowMs() / 1_000);
    if (second !== this.#tagQueries.second) this.#tagQueries = { second, count: 0 };
    this.#tagQueries.count += 1;
    if (this.#tagQueries.count <= tagQueriesPerSecondMax) return true;
    counters.add('tag_queries_ignored');
    return false;
  }

  #respond(query: SerfQuery, flags: number, payload: Uint8Array | null): void {
    const { config, counters, localNode, sender } = this.#options;
    const host = ipToText(query.addr);
    if (host === undefined) return;
    const response: SerfQueryResponse = {
      type: 'serf.queryResponse',
      ltime: query.ltime,
      id: query.id,
      from: localNode.name,
      flags,
      payload,
    };
    const encoded = encodeSerf(response);
    if (encoded.length > config.queryResponseBytesMax) {
      counters.add('query_responses_too_large');
      return;
    }
    const to = { host, port: query.port };
    sender.sendExactly(to, { type: 'user', payload: encoded });
    this.#relay(query, to, encoded);
  }

  /** Sends the response through other members as well, for queries with a relay factor. */
  #relay(query: SerfQuery, to: Endpoint, inner: Uint8Array): void {
    const { config, localNode, members, sender } = this.#options;
    if (query.relayFactor === 0 || members.count < query.relayFactor + 1) return;
    const payload = encodeSerf({
      type: 'serf.relay',
      destAddr: query.addr,
      destPort: to.port,
      destZone: '',
      destName: query.sourceNode,
      inner,
    });
    if (payload.length > config.queryResponseBytesMax) return;
    const canRelay = (other: number) =>
      other !== localNode.number && members.state(other) === 'alive' && checksCrc(members.record(other));
    for (const number of members.pickRandom(query.relayFactor, canRelay)) {
      sender.sendExactly(members.record(number).endpoint, { type: 'user', payload });
    }
  }

  #remember({ ltime, id }: SerfQuery): boolean {
    const index = ltime % this.#options.config.recentMessagesMax;
    const slot = this.#recent[index];
    if (slot?.ltime !== ltime) {
      this.#recent[index] = { ltime, ids: [id] };
      return true;
    }
    if (slot.ids.includes(id) || slot.ids.length >= idsPerSlotMax) return false;
    slot.ids.push(id);
    return true;
  }
}

/**
 * Tests a text against a regular expression. An expression that is invalid or exceeds `effort` matches
 * nothing.
 */
function matchesRegex(expression: string, text: string, effort: RegexEffort): boolean {
  try {
    return compileRegex(expression, effort).test(text);
  } catch (error) {
    if (isExpected(error)) return false;
    throw error;
  }
}
