/** A server without Raft, disk and sockets: the real state machine behind the `Rpc` interface. */

import { fullAccess } from '../../../../proto/acl/access.ts';
import { encode } from '../../../../proto/encoding/codec.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { applySelection } from '../../../../proto/filter/catalog-selection.ts';
import { compileEventFilter } from '../../../../proto/filter/event-filter.ts';
import { StoredEvent } from '../../../../proto/rpc/event-page.ts';
import type {
  CatalogQuery,
  CursorStatus,
  HistoryAnswer,
  ReadMetadata,
  Rpc,
  RpcCalls,
  RpcStreams,
} from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { labelsOf } from '../../../../proto/schema/check-labels.ts';
import type { HealthEvent, StreamRecord } from '../../../../proto/schema/event.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { eventMethods } from '../../../../server/api/rpc/methods/events.ts';
import { listMethods } from '../../../../server/api/rpc/methods/lists.ts';
import type { PageLimits } from '../../../../server/events/event-cache.ts';
import { EventIndex } from '../../../../server/events/event-index.ts';
import { remoteCounts } from '../../../../server/state/catalog/remote-counts.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { Fsm } from '../../../../server/state/fsm/fsm.ts';
import { gapAt } from '../../../../server/state/fsm/offset-gaps.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { eventSnapshotRead } from '../../../../server/state/reads/event-snapshot.ts';
import { IndexNotifier } from '../../../../server/state/reads/index-notifier.ts';
import { epochOf, resultOf, versionOf } from '../../../../server/state/reads/read.ts';
import { realClock } from './real-clock.ts';

const realMethods = { ...eventMethods, ...listMethods };

export class FakeServer implements Rpc {
  readonly #fsm = new Fsm({
    logId: 'log-1',
    membership: { voters: ['id-s1'], outgoing: null, learners: [], addresses: {} },
  });
  readonly #events = new Map<number, HealthEvent>();
  #wake: Array<() => void> = [];
  /** If set, every call and every stream fails with it. */
  failure: ExpectedError | null = null;
  /** The methods that this server lacks, like one of the previous release. */
  readonly unknownMethods = new Set<string>();
  /** The rights by which catalog queries are filtered. */
  access = fullAccess;
  knownLeader = true;
  firstKept = 1;
  /** Where a subscriber continues that is ahead of the log; null if it gets an error. */
  rewindTo: number | null = null;
  logId = 'log-1';
  readonly cursors = new Map<string, CursorStatus>();
  history: Omit<HistoryAnswer, 'offset' | 'logId'> = {
    spans: [],
    changes: 0,
    upMs: 0,
    knownMs: 0,
    untilWallMs: 0,
    statusSinceWallMs: null,
    leaderless: [],
    truncated: false,
  };
  readonly #indexNotifier = new IndexNotifier(realClock, () => this.#fsm.state);
  watchTrouble: ExpectedError | null = null;
  readonly watches: CatalogQuery[] = [];
  readonly queries: Array<RpcCalls['catalog.query']['params']> = [];
  readonly writes: Array<RpcCalls['catalog.write']['params']> = [];

  apply(body: CommandBody, idempotencyKey: RpcCalls['catalog.write']['params']['idempotencyKey'] = null) {
    const { index, term } = this.#fsm.state;
    const data = encode({ wallMs: Date.UTC(2026, 10, 22, 3, 12), clusterMs: 0, idempotencyKey, body });
    const { result, events } = this.#fsm.apply({
      index: index + 1,
      term: Math.max(1, term),
      kind: 'command',
      data,
    });
    for (const event of events) this.#events.set(event.Offset, event);
    this.wake();
    this.#indexNotifier.notify();
    if (result?.error) throw new ExpectedError(result.error.code, result.error.message, { status: 500 });
    return result!;
  }

  /** An agent joins the cluster. */
  join(name: string, address: string, meta: Record<string, string> = {}): AgentIdentity {
    const identity = {
      node: name,
      nodeId: `id-${name}`,
      address,
      datacenter: 'dc1',
      taggedAddresses: { lan: address, lan_ipv4: address, wan: address, wan_ipv4: address },
      meta: { 'consul-network-segment': '', ...meta },
    };
    this.apply({ kind: 'node.alive', identity, incarnation: 1 });
    return identity;
  }

  /** Writes events: a check changes its status `count` times. */
  flap(node: string, to: string, count = 1): void {
    for (let n = 0; n < count; n++) {
      const check = { node, id: 'flap', name: 'flap', notes: '', output: '', serviceId: '', serviceName: '' };
      this.apply({
        kind: 'catalog.register',
        node: {
          name: node,
          id: '',
          address: '10.0.0.1',
          datacenter: 'dc1',
          taggedAddresses: null,
          meta: null,
          skipUpdate: false,
        },
        service: null,
        checks: [
          { ...check, status: `${to}${n === count - 1 ? '' : n}`, serviceTags: [], type: '', definition: {} },
        ],
      });
    }
  }

  /** Skips the offsets up to `to`, as a restored snapshot does. */
  skip(to: number): void {
    this.apply({ kind: 'events.skip', to, reason: 'a snapshot was restored' });
  }

  get lastOffset(): number {
    return this.#fsm.state.events.last;
  }

  fail(failure: ExpectedError | null): void {
    this.failure = failure;
    this.wake();
  }

  wake(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }

  call: Rpc['call'] = async (method, params) => {
    if (this.failure !== null) throw this.failure;
    if (this.unknownMethods.has(method)) throw new ExpectedError('PROTOCOL');
    return this.#answer(method, params) as never;
  };

  stream: Rpc['stream'] = (method, params, options) => {
    if (method === 'events.read') {
      return this.#read(params as RpcStreams['events.read']['params'], options?.signal) as never;
    }
    const { query, after } = params as RpcStreams['catalog.indexes']['params'];
    this.watches.push(query);
    if (this.watchTrouble !== null) throw this.watchTrouble;
    return this.#indexNotifier.indexes(
      catalogRead,
      query,
      after,
      options?.signal ?? new AbortController().signal,
    ) as never;
  };

  send(): void {}

  #standing(index: number): ReadMetadata {
    return {
      index,
      offset: this.lastOffset,
      logId: this.logId,
      knownLeader: this.knownLeader,
      lastContactMs: 0,
    };
  }

  #answer(method: string, params: unknown): unknown {
    switch (method) {
      case 'catalog.query': {
        const calls = params as RpcCalls['catalog.query']['params'];
        this.queries.push(calls);
        const result = resultOf(catalogRead, this.#fsm.state, calls.query, this.access, calls.have);
        const rows = runAtOnce(applySelection(calls.query, result.rows));
        return { ...this.#standing(result.index), ...result, rows };
      }
      case 'catalog.listed': {
        const { query, ...options } = params as RpcCalls['catalog.listed']['params'];
        this.queries.push({ query: { of: 'all' }, ...options });
        const read = eventSnapshotRead(catalogRead);
        const result = resultOf(read, this.#fsm.state, query, this.access);
        return {
          ...this.#standing(result.index),
          ...result,
          rows: runAtOnce(read.select!(query, result.rows)),
        };
      }
      case 'catalog.metrics': {
        const { catalog } = this.#fsm.state;
        const checks = catalog.lookups.checkStatus.counts();
        return {
          nodes: catalog.lookups.namesByState(),
          checks,
          remote: remoteCounts(catalog.nodes(), this.#fsm.state.revokedNames),
        };
      }
      case 'catalog.targetMetrics':
        return { checks: [] };
      case 'catalog.versions': {
        const { state } = this.#fsm;
        const versions = (params as RpcCalls['catalog.versions']['params']).queries
          .map((query) => versionOf(catalogRead, state, query, this.access))
          .map(({ index, rights }) => [index, rights]);
        return { ...this.#standing(0), epoch: epochOf(state, catalogRead), versions };
      }
      case 'catalog.write': {
        const write = params as RpcCalls['catalog.write']['params'];
        this.writes.push(write);
        const { index, offset } = this.apply(write.body, write.idempotencyKey);
        return { index, offset };
      }
      case 'cursor.list':
        return { cursors: [...this.cursors.values()] };
      case 'cursor.acknowledge': {
        const { name, offset } = params as RpcCalls['cursor.acknowledge']['params'];
        if (offset > this.lastOffset) throw new ExpectedError('OFFSET_FUTURE');
        this.cursors.set(name, {
          name,
          offset,
          lag: this.lastOffset - offset,
          taken: false,
          warnAfterMs: 300_000,
          pendingProblems: 0,
        });
        return { offset };
      }
      case 'node.retire':
        return { isRetired: false };
      case 'cursor.remove':
        this.cursors.delete((params as { name: string }).name);
        return {};
      case 'events.history':
        return { ...this.history, offset: this.lastOffset, logId: this.logId };
      case 'events.search':
      case 'GET /v1/lists/checks':
      case 'GET /v1/lists/names':
      case 'GET /v1/lists/nodes':
        return this.#handle(method, params);
      case 'leader.time':
        return { wallMs: Date.UTC(2026, 10, 22, 3, 12) };
      case 'status':
        return {
          leader: '127.0.0.1:8300',
          leaderName: 's1',
          peers: ['127.0.0.1:8300'],
          logId: this.logId,
          firstOffset: this.firstKept,
          gaps: [{ from: 1, to: this.firstKept - 1 }, ...this.#fsm.state.events.gaps],
          lastOffset: this.lastOffset,
        };
      default:
        throw new ExpectedError('PROTOCOL', method);
    }
  }

  /** Runs the handler of a real server, for methods that read only the catalog and the events. */
  #handle(method: keyof typeof realMethods, params: unknown): unknown {
    const read = async (after: number, { limit }: PageLimits) =>
      [...this.#events.values()]
        .filter(({ Offset }) => Offset > after)
        .slice(0, limit)
        .map(StoredEvent.from);
    const range = { logId: this.logId, first: this.firstKept, last: this.lastOffset };
    const { gaps } = this.#fsm.state.events;
    const events = { ...range, missing: null, allMissing: [], gaps, damage: [], read };
    const consensus = { fsm: this.#fsm, events, history: { index: new EventIndex(events, realClock) } };
    const request = { consensus, context: { clock: realClock }, caller: { access: () => this.access } };
    const { parse, handle } = realMethods[method];
    return handle(parse?.(params) ?? params, request as never, new AbortController().signal);
  }

  async *#read(
    params: RpcStreams['events.read']['params'],
    signal?: AbortSignal,
  ): AsyncGenerator<StreamRecord> {
    const { catalog } = this.#fsm.state;
    const matches = compileEventFilter(
      params.filter,
      (node, id) => catalog.service(node, id),
      (node, id) => labelsOf(catalog.check(node, id)),
    );
    let at = params.after ?? this.cursors.get(params.cursor ?? '')?.offset ?? this.lastOffset;
    if (at > this.lastOffset) {
      if (this.rewindTo === null) throw new ExpectedError('OFFSET_FUTURE');
      yield { Gap: { From: at + 1, To: this.rewindTo, Reason: 'restored' } };
      at = this.rewindTo;
    }
    if (at + 1 < this.firstKept) {
      yield { Gap: { From: at + 1, To: this.firstKept - 1, Reason: 'trimmed' } };
      at = this.firstKept - 1;
    }
    const wake = () => this.wake();
    signal?.addEventListener('abort', wake, { once: true });
    try {
      while (!signal?.aborted) {
        if (this.failure !== null) throw this.failure;
        const event = this.#events.get(at + 1);
        const gap = gapAt(this.#fsm.state.events.gaps, at + 1);
        if (gap !== undefined) {
          yield { Gap: { From: at + 1, To: gap.to, Reason: gap.reason } };
          at = gap.to;
        } else if (event === undefined) {
          await new Promise<void>((resolve) => this.#wake.push(resolve));
        } else {
          at += 1;
          if (matches(event)) yield event;
          else if (params.positions) yield { Position: at };
        }
      }
    } finally {
      signal?.removeEventListener('abort', wake);
    }
  }
}
