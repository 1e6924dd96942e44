/** A state machine with its own log: the test commits commands and checks the events. */

import { deepEqual } from 'node:assert/strict';
import { fullAccess } from '../../proto/acl/access.ts';
import { encode } from '../../proto/encoding/codec.ts';
import type { Entry, Membership } from '../../proto/raft/raft.ts';
import type { CatalogQuery, IdempotencyKey } from '../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../proto/runtime/slices/scheduler.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import { isAboutProblem } from '../../proto/schema/constants.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { AgentIdentity, JournalRecord } from '../../proto/schema/journal.ts';
import { commandOf, planApply } from '../../server/leader/applied/plan.ts';
import type { CommandBody } from '../../server/state/fsm/command.ts';
import { type CommandResultOf, encodeCommand } from '../../server/state/fsm/command.ts';
import { Fsm } from '../../server/state/fsm/fsm.ts';
import type { CommandResult } from '../../server/state/fsm/outcome.ts';
import { viewState } from '../../server/state/fsm/snapshot.ts';
import { catalogRead } from '../../server/state/reads/catalog.ts';
import { resultOf } from '../../server/state/reads/read.ts';
import { declaredBy } from '../proto/failures.ts';
import { type Definitions, sourcesOf } from './leader/applied/sources.ts';

export const startMs = Date.parse('2026-11-22T03:12:00.000Z');

export function membershipOf(voters: readonly string[], learners: readonly string[] = []): Membership {
  const addresses = Object.fromEntries([...voters, ...learners].map((id) => [id, `${id}.example:8300`]));
  return { voters, outgoing: null, learners, addresses };
}

/** Leaves out the `problem.*` and `alert.*` events, for tests of the events that cause them. */
export function withoutProblems(events: readonly HealthEvent[]): HealthEvent[] {
  return events.filter(({ Kind }) => !isAboutProblem(Kind));
}

export class FsmHarness {
  readonly fsm: Fsm;
  /** All events. */
  readonly log: HealthEvent[] = [];
  /** The events without `problem.*` and `alert.*`. */
  readonly events: HealthEvent[] = [];
  wallMs = startMs;
  clusterMs = 0;
  #term = 1;
  readonly #listeners = new Set<() => void>();

  constructor(level?: number) {
    this.fsm = new Fsm({ logId: 'log-1', membership: membershipOf(['id-s1']), level });
  }

  /** For the leader's tasks. Calls `listener` after each entry. */
  readonly onChange = (listener: () => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  commit<Body extends CommandBody>(
    body: Body,
    idempotencyKey: IdempotencyKey | null = null,
  ): CommandResultOf<Body['kind']> {
    this.wallMs += 1000;
    this.clusterMs += 1000;
    const { wallMs, clusterMs } = this;
    const data = encodeCommand({ wallMs, clusterMs, idempotencyKey, body }, this.fsm.state.level);
    return this.#append('command', data) as CommandResultOf<Body['kind']>;
  }

  commitMembership(membership: Membership): void {
    this.#append('membership', encode(membership));
  }

  /** The first entry of a new leader. */
  beginTerm(): void {
    this.#term += 1;
    this.#append('noop', new Uint8Array());
  }

  commitRaw(data: unknown): void {
    this.#append('command', encode(data));
  }

  /** Events since the last call, as `kind from>to`. */
  newEvents(): string[] {
    return this.events.splice(0).map((event) => `${event.Kind} ${event.From}>${event.To}`);
  }

  alive(node: string, nodeId = `id-${node}`): CommandResult {
    return this.commit({ kind: 'node.alive', identity: identityOf(node, nodeId), incarnation: 1 });
  }

  failed(node: string, life = 1): CommandResult {
    return this.commit({ kind: 'node.failed', node, life, evidence: declaredBy('web-2') });
  }

  journal(node: string, records: JournalRecord[], journalId = `journal-${node}`): CommandResultOf<'journal'> {
    return this.commit({ kind: 'journal', identity: identityOf(node), journalId, records });
  }

  /** As `rollcall apply`. Throws what the leader would refuse before it proposes. */
  define(definitions: Definitions, prune = false): CommandResultOf<'definitions.store'> {
    const plan = runAtOnce(planApply(this.fsm.state, sourcesOf(definitions), prune));
    return this.commit({
      kind: 'definitions.store',
      ...commandOf(plan, { by: 'ann', token: '' }, 'dc1'),
    });
  }

  #append(kind: 'command' | 'membership' | 'noop', data: Uint8Array): CommandResult | null {
    const { index } = this.fsm.state;
    const entry = { index: index + 1, term: this.#term, kind, data };
    prepareUnseen(this.fsm, entry);
    const applied = this.fsm.apply(entry);
    this.log.push(...applied.events);
    this.events.push(...withoutProblems(applied.events));
    for (const listener of [...this.#listeners]) listener();
    return applied.result;
  }

  /** With all rights. */
  query(query: CatalogQuery) {
    return resultOf(catalogRead, this.fsm.state, query, fullAccess);
  }
}

export function identityOf(node: string, nodeId = `id-${node}`): AgentIdentity {
  return { node, nodeId, address: '10.0.0.1', datacenter: 'dc1', taggedAddresses: {}, meta: {} };
}

export function checkOf(id: string, fields: Partial<OwnCheck> = {}): OwnCheck {
  return {
    id,
    name: id,
    notes: '',
    status: 'passing',
    output: '',
    serviceId: '',
    type: 'http',
    definition: {},
    ...fields,
  };
}

export function serviceOf(id: string, fields: Partial<OwnService> = {}): OwnService {
  return {
    id,
    name: id,
    tags: [],
    address: '',
    port: 80,
    meta: {},
    taggedAddresses: {},
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    kind: '',
    ...fields,
  };
}

export function turned(
  revision: number,
  check: string,
  status: 'passing' | 'warning' | 'critical',
): JournalRecord {
  return {
    kind: 'check.status',
    revision,
    observedAtWallMs: startMs + revision,
    check,
    status,
    output: `run ${revision}`,
    cause: 'check',
  };
}

export function put(revision: number, check: OwnCheck): JournalRecord {
  return { kind: 'check.put', revision, observedAtWallMs: startMs + revision, check };
}

/**
 * Prepares an entry as a server does. Throws if that changes anything that a reader could see, or the uploaded rows,
 * from which a server would begin again after a snapshot and a crash.
 */
function prepareUnseen(fsm: Fsm, entry: Entry): void {
  if (fsm.prepare(entry, () => true)) return;
  const seen = () =>
    encode([viewState({ ...fsm.state, pendingRestore: null }).records, fsm.state.pendingRestore?.records]);
  const before = seen();
  fsm.prepare(entry, () => false);
  deepEqual(seen(), before);
}
