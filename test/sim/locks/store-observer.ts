/**
 * Tells the checkers of keys, sessions and locks what really happened: each entry, when the first server
 * applies it.
 */
import type { Entry } from '../../../proto/raft/raft.ts';
import type { KeyOperation, TransactionResult } from '../../../proto/rpc/rpc.ts';
import { decodeCommand } from '../../../server/state/fsm/command.ts';
import { clientIndex } from '../../../server/state/fsm/events/skipped-indexes.ts';
import type { Applied, Fsm } from '../../../server/state/fsm/fsm.ts';
import { KeysChecker } from '../checkers/keys.ts';
import type { Holding } from '../checkers/lock-holders.ts';
import { SessionsChecker } from '../checkers/sessions.ts';
import type { Violations } from '../checkers/violations.ts';
import type { RaftCluster } from '../raft/cluster.ts';

export class StoreObserver {
  readonly violations: Violations;
  readonly keys: KeysChecker;
  readonly sessions: SessionsChecker;
  readonly holdings: Holding[] = [];
  /** How often each situation has occurred. */
  readonly counts: Record<string, number> = {};
  /** Of the newest entry that a server has applied. */
  index = 0;
  readonly #cluster: RaftCluster;

  constructor(cluster: RaftCluster, violations: Violations) {
    const nowMs = () => cluster.clock.nowMs();
    this.#cluster = cluster;
    this.violations = violations;
    this.keys = new KeysChecker(violations, nowMs);
    this.sessions = new SessionsChecker(violations, nowMs, 1 + cluster.configuration.clockDrift);
    cluster.onApplied = (entry, applied, fsm) => {
      if (entry.index <= this.index) return;
      this.index = entry.index;
      if (entry.kind === 'command') this.#command(entry, applied);
      this.#observeSessions(applied, fsm);
    };
  }

  count(situation: string): void {
    this.counts[situation] = (this.counts[situation] ?? 0) + 1;
  }

  #command({ data, index }: Entry, { result }: Applied): void {
    const { body } = decodeCommand(data, index);
    // A command that was proposed before a step of the clock is refused, and changes nothing.
    if (result!.error !== null) return;
    if (body.kind === 'session.create') this.sessions.created(body.id, body.session);
    if (body.kind === 'kv.write')
      this.#transaction(body.operations, result!.index, result as unknown as TransactionResult);
  }

  #transaction(operations: readonly KeyOperation[], index: number, { errors }: TransactionResult): void {
    const { keys, sessions } = this;
    // The model has no clock, so it takes a lock delay from the answer. `SessionsChecker` checks its length.
    const delayed = errors.filter(({ what }) => what.includes('lock delay')).map(({ at }) => at);
    const { failed } = keys.committed(operations, {
      index,
      mayLock: ({ key, session }, at) =>
        sessions.get(session).endedMs === null && !(delayed.includes(at) && sessions.mayBeDelayed(key)),
    });
    if (delayed.length > 0) this.count('locks refused in the lock delay');
    if (operations.length > 1) this.count(failed.length > 0 ? 'refused transactions' : 'transactions');
    if (failed.length > 0) return;
    for (const { verb, key } of operations) if (verb === 'lock') sessions.acquired(key);
  }

  #observeSessions({ events }: Applied, { state }: Fsm): void {
    // The leader announces problems and alerts in a later entry, when a new session may already use the
    // recovered check.
    const changes = events.filter(({ Kind }) => !/^(problem|alert)\./.test(Kind));
    for (const session of this.sessions.alive) {
      const { id, draft } = session;
      // A failure that the agent reports after its return ends only the older sessions, so it need not end this one.
      const endsWithHost =
        !state.sessions.has(id) &&
        changes.some(({ Kind, Node }) => Kind === 'node.failed' && Node === draft.node);
      const hasFailedCheck = draft.nodeChecks.some(
        (check) =>
          (check === 'serfHealth' && endsWithHost) ||
          // One entry can have the failure of a check and its recovery.
          changes.some(
            ({ Node, Check, To }) => Node === draft.node && Check === check && To === 'critical',
          ) ||
          !['passing', 'warning'].includes(state.catalog.check(draft.node, check)?.status ?? ''),
      );
      this.sessions.observe(session, state.sessions.has(id), hasFailedCheck);
      if (session.endedMs === null) continue;
      const held = this.keys.sessionEnded(id, draft.behavior, clientIndex(state));
      this.sessions.lost(session, held);
      if (held.length === 0) continue;
      const cause = hasFailedCheck ? 'a check' : session.isDestroyed ? 'destroy' : 'expiry';
      this.count(`locks ended by ${cause}`);
      this.#cluster.note(`session ${id} with ${held.join(' ')} is ended by ${cause}`);
    }
  }
}
