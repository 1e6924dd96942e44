/** Logs that a remote host has joined or returned, with the reason for its absence. */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import type { RunReport } from '../../../../proto/schema/rpc/liveness.ts';
import { costOf } from '../../rate-limits.ts';
import type { LivenessContext } from '../context.ts';
import { explainReturn } from '../downtimes.ts';
import { exitMs, lastCallMs } from '../facts.ts';

/**
 * How long the leader delays a return until the agent has said why it was gone, and how often the leader
 * asks.
 */
const reasonWaitMs = 5_000;
const reasonRetryMs = 250;

export class RemoteReturns {
  readonly #context: LivenessContext;
  readonly #signal: AbortSignal;
  /** The returns in progress, by node name. */
  readonly #pending = new Map<string, Promise<void>>();

  constructor(context: LivenessContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
  }

  /**
   * Resolves when the node is alive in the catalog. `leftAgoMs` is the time since the agent said that it
   * leaves, or Infinity. Rejects with BUSY if the agent is silent or may be the one that is still stopping,
   * with RATE_LIMITED if the node has left and has reached its rate limit, and with another `ExpectedError`
   * if Raft refuses the command.
   */
  write(identity: AgentIdentity, leftAgoMs: number): Promise<void> {
    const { node } = identity;
    return this.#pending.getOrInsertComputed(node, () =>
      this.#write(identity, leftAgoMs).finally(() => this.#pending.delete(node)),
    );
  }

  async #write(identity: AgentIdentity, leftAgoMs: number): Promise<void> {
    const { clock, state, propose, chargeNode } = this.#context;
    const { node } = identity;
    const leftMs = clock.nowMs() - leftAgoMs;
    const report = state().nodeExits.get(node)?.current == null ? null : await this.#runHistory(identity);
    // A delayed call of an agent that has stopped would add the node as alive, and the node would then be
    // logged as failed.
    if (leftAgoMs < lastCallMs && !runsAgain(report, clock.nowMs() - leftMs))
      throw new ExpectedError('BUSY', `${node} has left, and its agent has not started again yet`);
    if (this.#signal.aborted) throw new ExpectedError('NO_LEADER');
    const evidence: AbsenceEvidence | null = report && explainReturn(state(), node, report, clock.wallMs());
    // The return pays for the leave too, which must never be refused. A recovery is free, because a failure
    // takes `remote.failed_after`.
    if (state().catalog.node(node)?.state === 'left') chargeNode(node, costOf(identity, 2));
    await propose({
      kind: 'node.alive',
      identity,
      incarnation: 0,
      ...(evidence && { evidence: { ...evidence } }),
    });
  }

  /**
   * Resolves with null if the agent answers only with errors. Rejects with BUSY if it does not answer at all:
   * the data that the servers have received may be old, because a proxy can deliver it long after the host
   * has died.
   */
  async #runHistory({ node, nodeId }: AgentIdentity): Promise<RunReport | null> {
    const { clock, runHistory, isElectionLogged } = this.#context;
    const untilMs = clock.nowMs() + reasonWaitMs;
    let hasAnswered = false;
    while (clock.nowMs() < untilMs && !this.#signal.aborted) {
      try {
        if (isElectionLogged()) return await runHistory(node, nodeId);
      } catch (error) {
        if (!isExpected(error)) throw error;
        hasAnswered ||= error.code === 'AGENT_ERROR';
      }
      await sleep(clock, reasonRetryMs, this.#signal);
    }
    if (!hasAnswered) throw new ExpectedError('BUSY', `the agent of ${node} has not answered yet`);
    return null;
  }
}

/** Whether the agent that has answered was started after its leave, or has outlasted any stop. */
function runsAgain(report: RunReport | null, leftAgoMs: number): boolean {
  if (report === null) return false;
  const startAgoMs = report.gaps.findLast(({ reason }) => reason !== 'paused')?.untilAgoMs;
  return leftAgoMs > exitMs || (startAgoMs ?? report.recordedForMs) < leftAgoMs;
}
