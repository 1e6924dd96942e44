/**
 * Accepts reports of nodes that failed or left and returned while no server led, and writes the ones that the event log does
 * not have. `reconcile.ts` handles what happens while this server leads. For the time before that, only the reports of this
 * server's own agent count; for the time before its start, also the reports of other agents.
 */
import { ExpectedError } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { NodeAbsence } from '../../proto/rpc.ts';
import { onAbort } from '../../proto/tasks.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { State } from '../fsm/state.ts';
import { isExitRecorded } from '../fsm/tables/node-exits.ts';

export interface MissedAbsencesPorts {
  readonly clock: Clock;
  state(): Readonly<State>;
  /** Rejects with an `ExpectedError` when this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
}

/** Time that a server needs after its start to know the members. */
const settleMs = 10_000;
/** Time for an earlier leader to accept reports. Short-lived leaders may not have received them. */
const reportMs = 60_000;

export class MissedAbsences {
  readonly #ports: MissedAbsencesPorts;
  readonly #startedMs: number;
  #leadingSinceMs: number | null = null;
  /** Unix milliseconds of the last command of an earlier leader. */
  #earlierLeaderMs = 0;
  /** Nodes that the event log had as failed or left when this server became leader. */
  #absent: ReadonlySet<string> = new Set();

  constructor(ports: MissedAbsencesPorts) {
    this.#ports = ports;
    this.#startedMs = ports.clock.nowMs();
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    this.#leadingSinceMs = this.#ports.clock.nowMs();
    const { events, catalog } = this.#ports.state();
    this.#earlierLeaderMs = events.timeMs;
    this.#absent = new Set(catalog.nodes().flatMap(({ name, state }) => (state === 'alive' ? [] : [name])));
    onAbort(signal, () => this.#stop());
  }

  #stop(): void {
    this.#leadingSinceMs = null;
  }

  /** Resolves when all new absences are in the log. Rejects when this server cannot write them: the agent reports them again. */
  async receive(absences: readonly NodeAbsence[], isOwn: boolean): Promise<void> {
    const { clock, propose, state } = this.#ports;
    const leadingSinceMs = this.#leadingSinceMs;
    // A new leader first applies what earlier leaders committed.
    if (leadingSinceMs === null) throw new ExpectedError('NO_LEADER');
    const inOrder = absences.toSorted((a, b) => b.goneAgoMs - a.goneAgoMs);
    for (const { node, nodeId, state: absenceState, goneAgoMs, returnedAgoMs, evidence } of inOrder) {
      const goneMs = clock.nowMs() - goneAgoMs;
      const isBeforeOwnView = goneMs < this.#startedMs + settleMs;
      if (goneMs >= leadingSinceMs || !(isOwn || isBeforeOwnView)) continue;
      // The log already has this time as an absence. A restarted server may have learned of it much later.
      if (this.#absent.has(node)) continue;
      const wallMs = clock.wallMs();
      const times = {
        goneMs: Math.round(Math.max(0, wallMs - goneAgoMs)),
        returnedMs: Math.round(Math.max(0, wallMs - returnedAgoMs)),
      };
      // An earlier leader saw the node alive: the agent that reports the absence was itself cut off from the others.
      if (times.goneMs + reportMs < this.#earlierLeaderMs) continue;
      const row = state().catalog.node(node);
      if (row?.id !== nodeId || row.state !== 'alive' || isExitRecorded(state(), node, times)) continue;
      const body = { kind: 'node.absence', v: 1, node, nodeId, state: absenceState, ...times } as const;
      await propose({ ...body, evidence: (evidence ?? null) as AbsenceEvidence });
    }
  }
}

type AbsenceEvidence = Extract<CommandBody, { kind: 'node.absence' }>['evidence'];
