/**
 * The state machine: applies committed Raft entries to the catalog and emits events. It reads no clock, uses
 * no randomness and does no I/O, so all servers compute the same rows and offsets from the same log.
 */

import { assert } from '../../../proto/assert.ts';
import { decode } from '../../../proto/encoding/codec.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { Entry, Membership } from '../../../proto/raft/raft.ts';
import { runAtOnce, type Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { isTooOld, oldDataText } from '../upgrade/old-levels.ts';
import { upgradeState } from '../upgrade/steps.ts';
import { scopeOfEvent } from './catalog/listed-nodes.ts';
import { applyMembership } from './catalog/servers.ts';
import type { ClockStep } from './change.ts';
import { Change } from './change.ts';
import { noteStop } from './cluster/clock.ts';
import { applyBody, type Command, decodeCommand, readCommand } from './command.ts';
import { hourMs } from './core-state.ts';
import { EntryFailure } from './entry-failure.ts';
import { ruleOf } from './former-rules.ts';
import { type Gap, repairGapOffsets } from './offset-gaps.ts';
import { type CommandResult, reject } from './outcome.ts';
import { copyForRestore, restoreSnapshot, savedState } from './restore-snapshot.ts';
import { forgetIdleRestore } from './restore-table.ts';
import { markOf } from './silences/planned-suppression.ts';
import { setBootStop } from './silences/table.ts';
import { captureState, encodeState, StateBuilder } from './snapshot.ts';
import type { State } from './state.ts';
import { emptyState, tables } from './state.ts';

/** Result of applying one entry. */
export interface Applied {
  /** Result of the entry's command; null if the entry has no command. */
  readonly result: CommandResult | null;
  /** New events in order of their offsets. */
  readonly events: readonly HealthEvent[];
  /** Events before this offset can be deleted; null when nothing was trimmed. */
  readonly trimmedTo: number | null;
  /** Offsets that were skipped before these events; null for almost every entry. */
  readonly gap: Gap | null;
}

/** Initial state of a cluster, the same on all servers. */
export interface InitialState {
  readonly logId: string;
  readonly membership: Membership;
  /** The command level with which the cluster was created. Default: the newest. */
  readonly level?: number | undefined;
}

/** A command that its own table has applied. The other tables have not yet reacted to it. */
interface BegunCommand {
  readonly command: Command;
  readonly clusterMs: number;
  readonly change: Change<State>;
  readonly fields: object;
}

/** An entry that is being applied to a copy of the state. `finish` is set when only the last step is left. */
interface PreparedEntry {
  readonly entry: Entry;
  readonly work: Work<() => Applied>;
  finish: (() => Applied) | null;
}

const nothing: Applied = { result: null, events: [], trimmedTo: null, gap: null };

const eventFollowers = tables.filter(({ onEvent }) => onEvent !== undefined);
const catalogFollowers = tables.filter(({ onCatalogChange }) => onCatalogChange !== undefined);

export class Fsm {
  #state: State;
  #prepared: PreparedEntry | null = null;
  readonly #origin: InitialState;
  readonly #isSkipped: (index: number) => boolean;

  /** `isSkipped` says whether an operator has skipped an entry. All servers must give the same answer. */
  constructor(origin: InitialState, isSkipped: (index: number) => boolean = () => false) {
    this.#origin = origin;
    this.#isSkipped = isSkipped;
    this.#state = emptyState(origin.logId);
    this.#state.level = origin.level ?? this.#state.level;
    upgradeState(this.#state);
    const { voters, addresses } = origin.membership;
    for (const id of [...voters].sort()) {
      this.#state.servers.set(id, { address: addresses[id] ?? '', voter: true });
    }
  }

  /** The current state. Only `apply` and `replace` change it. */
  get state(): Readonly<State> {
    return this.#state;
  }

  /** Replaces the state with that of a snapshot. */
  replace(state: State): void {
    this.#state = upgradeState(state);
    this.#prepared = null;
  }

  /** Returns a deep copy of the state machine. This takes as long as saving and loading a snapshot. */
  copy(): Fsm {
    const builder = new StateBuilder();
    for (const piece of encodeState(captureState(this.#state))) builder.addPiece(piece);
    const copy = new Fsm(this.#origin);
    copy.replace(builder.finish());
    return copy;
  }

  /**
   * Does the work of the next entry ahead of `apply`, until `isTurnOver`. Returns false if it must be called
   * again. Only the end of a restore has such work, which can take seconds. It happens on a copy, so that the
   * state can be read meanwhile, and a crash loses nothing but time.
   */
  prepare(entry: Entry, isTurnOver: () => boolean): boolean {
    if (this.#prepared?.entry !== entry) {
      if (!this.#endsRestore(entry)) return true;
      this.#prepared = { entry, work: this.#restoreOnCopy(entry), finish: null };
    }
    const prepared = this.#prepared;
    try {
      while (prepared.finish === null) {
        const step = prepared.work.next();
        if (step.done) prepared.finish = step.value;
        else if (isTurnOver()) return false;
      }
    } catch (error) {
      // `apply` reports it as the failure of this entry.
      prepared.finish = () => {
        throw error;
      };
    }
    return true;
  }

  #endsRestore({ kind, index, data }: Entry): boolean {
    if (this.#state.pendingRestore === null || kind !== 'command' || this.#isSkipped(index)) return false;
    return readCommand(data).body.kind === 'restore.finish';
  }

  *#restoreOnCopy(entry: Entry): Work<() => Applied> {
    const copy = new Fsm(this.#origin);
    copy.replace(yield* copyForRestore(this.#state));
    const begun = copy.#beginCommand(entry);
    if (!('change' in begun) || begun.change.restored === null) return () => this.#applyCommand(entry);
    yield* mergeRestored(begun.change, this.#state.catalog);
    return () => {
      const applied = endCommand(begun);
      // The tasks of the leader know the state by its identity.
      Object.assign(this.#state, copy.#state);
      return applied;
    };
  }

  /**
   * Applies one committed entry. Throws VERSION_TOO_OLD if this server does not support the command or the
   * cluster's command level, and PROTOCOL if the entry cannot be decoded. Any other error is a bug and is
   * thrown as an `EntryFailure`. The entry may then be half applied, so the state must not be used any more.
   */
  apply(entry: Entry): Applied {
    const state = this.#state;
    assert(entry.index === state.index + 1, () => `entry ${entry.index} after ${state.index}`);
    if (isTooOld(state.level))
      throw new ExpectedError('VERSION_TOO_OLD', oldDataText(`Raft log entry ${entry.index}`));
    // Loading a snapshot leaves entries in the catalog's list of changes. Discard them, because the other
    // servers have not loaded that snapshot, and reacting to those changes would make this server diverge.
    state.catalog.takeChanges();
    const offset = state.events.last;
    let applied: Applied;
    try {
      applied = this.#isSkipped(entry.index) ? this.#skip(entry) : this.#applyKind(entry);
    } catch (error) {
      const isUnreadable = isExpected(error, 'VERSION_TOO_OLD') || isExpected(error, 'PROTOCOL');
      throw isUnreadable ? error : new EntryFailure(entry, offset, error);
    }
    state.index = entry.index;
    state.term = entry.term;
    return applied;
  }

  /**
   * Handles a Raft entry that an operator has told the servers to skip because applying it hits a bug. The
   * entry is not decoded and the tables are not called, because the bug may be in that code. A range of event
   * offsets is skipped too: a server that applied the entry successfully may already have used the next
   * offsets for events that its subscribers have seen.
   */
  #skip({ index }: Entry): Applied {
    const { events } = this.#state;
    const change = new Change(this.#state, index + this.#state.indexOffset, events.wallMs);
    const text = `an operator skipped Raft log entry ${index}, which stopped the servers`;
    change.skip(events.last + repairGapOffsets, `${text}: read the catalog again`);
    change.emit({ Kind: 'raft.entry_skipped', Cause: 'operator', Output: text, Evidence: { Index: index } });
    return { ...nothing, events: change.logged, gap: change.gap };
  }

  #applyKind(entry: Entry): Applied {
    switch (entry.kind) {
      case 'noop':
        return nothing;
      case 'membership': {
        const { indexOffset, events } = this.#state;
        const change = new Change(this.#state, entry.index + indexOffset, events.wallMs);
        change.scopeOf = scopesIn(this.#state);
        const votersBefore = votersOf(this.#state);
        applyMembership(change, decode(entry.data) as Membership);
        if (votersOf(this.#state) !== votersBefore) this.#state.votersIndex = entry.index;
        change.markChanged('catalog');
        informTables(change);
        return { ...nothing, events: change.logged };
      }
      case 'command': {
        const finish = this.#prepared?.entry === entry ? this.#prepared.finish : null;
        this.#prepared = null;
        return finish?.() ?? this.#applyCommand(entry);
      }
    }
  }

  #applyCommand(entry: Entry): Applied {
    const begun = this.#beginCommand(entry);
    if (!('change' in begun)) return begun;
    if (begun.change.restored !== null) runAtOnce(mergeRestored(begun.change, this.#state.catalog));
    return endCommand(begun);
  }

  /** Returns the result if the command does not reach its table. */
  #beginCommand(entry: Entry): BegunCommand | Applied {
    const state = this.#state;
    const command = decodeCommand(entry.data, entry.index);
    const { wallMs, idempotencyKey, body, recurringSilences = [] } = command;
    if ((command.clockSteps ?? state.clock.steps) !== state.clock.steps) {
      const change = new Change(
        state,
        entry.index + state.indexOffset,
        Math.max(wallMs, state.events.wallMs),
      );
      // A new leader proposes `indexes.skip` before it has applied all earlier entries, and no write may
      // overtake that command. It stores no time, so it is safe to apply.
      const fields =
        body.kind === 'indexes.skip'
          ? applyBody(change, body)
          : reject('BUSY', 'the clock of the servers was set during this write: try again');
      const result = {
        kind: body.kind,
        index: change.index,
        offset: state.events.last,
        error: null,
        ...fields,
      };
      return { ...nothing, result };
    }
    const clusterMs = Math.max(state.clusterMs, command.clusterMs);
    if (body.kind !== 'clock.step') noteStop(state, wallMs, clusterMs, command.isAfterBoot === true);
    if (command.isAfterBoot) setBootStop(state, state.clock.bootStop);
    state.clusterMs = clusterMs;
    state.events.wallMs = wallMs;
    forgetIdleRestore(state);
    const before =
      idempotencyKey === null ? undefined : state.idempotencyKeys.find(idempotencyKey, clusterMs);
    if (before !== undefined) return { ...nothing, result: repeatedResult(before, body.kind) };
    const change = new Change(state, entry.index + state.indexOffset, wallMs, (event) =>
      markOf(state, event, wallMs, recurringSilences),
    );
    change.informTables = () => informTables(change);
    change.scopeOf = scopesIn(state);
    change.author = command.author;
    const fields = applyBody(change, body);
    const { clockStep, raisedLevel } = change;
    if (raisedLevel !== null) upgradeState(state, raisedLevel);
    if (clockStep !== null) stepTables(change, clockStep);
    return { command, clusterMs, change, fields };
  }
}

function* mergeRestored(change: Change<State>, catalogBefore: Catalog): Work<void> {
  const { records, keys } = change.restored!;
  const saved = upgradeState({ ...(yield* savedState(records)), keys }, change.state.level);
  yield* restoreSnapshot(change, saved, catalogBefore);
}

function endCommand({ command: { body, idempotencyKey }, clusterMs, change, fields }: BegunCommand): Applied {
  const { state } = change;
  change.informTables();
  const result = {
    kind: body.kind,
    index: change.index,
    offset: state.events.last,
    error: null,
    ...fields,
  };
  if (idempotencyKey !== null) {
    state.idempotencyKeys.add({ idempotencyKey, clusterMs, result });
    change.markChanged('idempotencyKeys');
  }
  markHour(state, change.logged[0]);
  const { logged: events, trimmedTo, gap } = change;
  return { result, events, trimmedTo, gap };
}

function scopesIn(state: State): Change['scopeOf'] {
  return (event) => ruleOf(state, scopeOfEvent)(state, event);
}

function stepTables(change: Change<State>, step: ClockStep): void {
  for (const table of tables.filter(({ onClockStep }) => onClockStep !== undefined)) {
    table.onClockStep!(change.state, step);
    change.markChanged(table.name);
  }
  setBootStop(change.state, change.state.clock.bootStop);
}

/** Returns the ids of the voters as one text, for comparisons. */
function votersOf({ servers }: State): string {
  const voters = [...servers].flatMap(([id, { voter }]) => (voter ? [id] : []));
  return voters.sort().join();
}

/** Records the first event of each hour, so that retention can tell how old events are. */
function markHour({ events, clusterMs }: State, event: HealthEvent | undefined): void {
  const newest = events.hours.at(-1);
  if (event === undefined || (newest !== undefined && clusterMs - newest.clusterMs < hourMs)) return;
  events.hours = [...events.hours, { offset: event.Offset, clusterMs }];
}

/** Passes the new events and changes of the catalog to the tables. */
function informTables(change: Change<State>): void {
  passEventsToTables(change);
  const changes = change.catalog.takeChanges();
  for (const table of catalogFollowers) table.onCatalogChange!(change, changes);
  passEventsToTables(change);
}

function passEventsToTables(change: Change<State>): void {
  // Pass each event to all tables. Read `events.length` anew in every iteration, because a table can emit
  // further events while it handles an event.
  while (change.passedEvents < change.events.length) {
    const event = change.events[change.passedEvents++]!;
    for (const table of eventFollowers) if (table.onEvent!(change, event)) change.markChanged(table.name);
  }
}

/**
 * Returns the stored result for a repeated Idempotency-Key. A command of a different kind gets an error
 * instead, because it is not a retry and its sender expects different result fields.
 */
export function repeatedResult(first: CommandResult, kind: string): CommandResult {
  if (first.kind === kind) return first;
  const message = `this Idempotency-Key was used for ${first.kind}: use a new key for each write`;
  return { ...first, ...reject('BAD_REQUEST', message) };
}
