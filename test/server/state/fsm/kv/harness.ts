/**
 * The state machine with the agent `db-1`, its check `disk`, and helpers for keys and sessions. Each command
 * takes a second.
 */
import type { KeyOperation, SessionDraft } from '../../../../../proto/rpc/rpc.ts';
import { isRestored } from '../../../../../server/state/fsm/restore-snapshot.ts';
import { encodeState, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { checkOf, FsmHarness, put } from '../../../fsm-harness.ts';
import { operationOf, sessionOf } from './fixtures.ts';

export class KvHarness extends FsmHarness {
  bytesMax = 2 ** 30;
  #restores = 0;

  constructor() {
    super();
    this.journal('db-1', [put(1, checkOf('disk'))]);
    this.alive('db-2');
    this.newEvents();
  }

  get keys() {
    return this.fsm.state.keys;
  }

  write(...operations: KeyOperation[]) {
    return this.commit({ kind: 'kv.write', operations, bytesMax: this.bytesMax });
  }

  set(key: string, value = 'x') {
    return this.write(operationOf('set', key, { value }));
  }

  create(id: string, fields: Partial<SessionDraft> = {}) {
    return this.commit({ kind: 'session.create', id, session: sessionOf('db-1', fields) });
  }

  acquire(key: string, session: string): boolean {
    return this.write(operationOf('lock', key, { session })).errors.length === 0;
  }

  /** Creates a session that holds the key with its id as the name. */
  hold(id: string, fields: Partial<SessionDraft> = {}): void {
    this.create(id, fields);
    this.acquire(id, id);
  }

  /** Lets the time pass, and then does what the leader does when a wait has to start or is over. */
  wait(seconds: number): void {
    this.clusterMs += (seconds - 1) * 1_000;
    this.expire([]);
  }

  expire(ids: string[], appliedIndex = this.fsm.state.index): void {
    this.commit({ kind: 'session.expire', ids, appliedIndex });
  }

  sessions(): string[] {
    return [...this.fsm.state.sessions.keys()];
  }

  /** The events `session.ended`, as `session cause (kind of the event behind it)`. */
  ends(): string[] {
    return this.events
      .filter(({ Kind }) => Kind === 'session.ended')
      .map(({ Evidence, Cause, Ref }) => {
        const behind = this.events.find(({ Offset }) => Offset === Ref)?.Kind ?? '';
        return `${(Evidence as { Session: string }).Session} ${Cause} (${behind})`;
      });
  }

  /** Returns a function that restores the present state, as an operator does. */
  save(): () => void {
    const view = viewState(this.fsm.state);
    const pieces = [...encodeState({ ...view, records: view.records.filter(isRestored) })];
    return () => {
      const id = `restore-${++this.#restores}`;
      this.commit({ kind: 'restore.begin', id });
      for (const [at, records] of pieces.entries())
        this.commit({ kind: 'restore.piece', id, number: at + 1, records });
      this.commit({ kind: 'restore.finish', id, pieces: pieces.length });
    };
  }
}
