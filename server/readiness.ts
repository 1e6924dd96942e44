/** Finds out when a started server serves again, so that the next server may be restarted. */
import type { ServerId } from '../proto/raft/raft.ts';
import type { Rpc } from '../proto/rpc/rpc.ts';
import type { Clock } from '../proto/runtime/host.ts';
import { sleep } from '../proto/runtime/tasks/notifier.ts';
import { retryUntilDone } from '../proto/runtime/tasks/tasks.ts';
import type { Consensus } from './raft/consensus/consensus.ts';

export interface ReadinessPorts {
  readonly id: ServerId;
  readonly clock: Clock;
  consensus(): Consensus | null;
  /** See `Server.isLoading`. */
  isLoading(): boolean;
  localRpc(): Pick<Rpc, 'call'>;
}

const pollMs = 100;
/** How many of its Raft entries a server that has caught up may have yet to apply. */
const unappliedMax = 250;
/** The other servers may start only after this one, so a start does not wait longer for a leader. */
const leaderlessMsMax = 10_000;
/** `TimeoutStartSec` of the systemd unit must be longer. */
const waitMsMax = 300_000;

export class Readiness {
  readonly #ports: ReadinessPorts;
  #hasCaughtUp = false;

  constructor(ports: ReadinessPorts) {
    this.#ports = ports;
  }

  /** Whether this server has a leader, and has caught up since its start. */
  get isServing(): boolean {
    return this.#hasCaughtUp && this.#hasLeader;
  }

  /** Whether the state may be much older than before the restart, because the Raft log is not applied yet. */
  get isBehind(): boolean {
    const consensus = this.#ports.consensus();
    const isOfThisTerm = consensus?.fsm.state.electedTerm === consensus?.raftNode.softState.term;
    return !this.#hasCaughtUp && !(this.#hasLeader && isOfThisTerm);
  }

  /** Runs until the server has caught up. It asks the leader, which alone knows who counts for the quorum. */
  run(signal: AbortSignal): Promise<void> {
    const { id, clock, consensus, localRpc } = this.#ports;
    return retryUntilDone({ clock, signal, intervalMs: pollMs }, async () => {
      if (!this.#hasLeader) return false;
      const { servers, term } = await localRpc().call('server.health', {}, { signal });
      const own = servers.find((server) => server.id === id);
      const { electedTerm, index = 0 } = consensus()?.fsm.state ?? {};
      this.#hasCaughtUp =
        own?.healthy === true && electedTerm === term && index + unappliedMax >= own.lastIndex;
      return this.#hasCaughtUp;
    });
  }

  /** Resolves with null when the server serves or `signal` aborts, or with the reason for giving up. */
  async wait(signal: AbortSignal): Promise<string | null> {
    const { clock, isLoading } = this.#ports;
    const deadlineMs = clock.nowMs() + waitMsMax;
    let leaderlessMs = 0;
    while (!this.isServing && !signal.aborted) {
      if (leaderlessMs >= leaderlessMsMax) return 'it has found no leader';
      if (clock.nowMs() >= deadlineMs) return 'it has not caught up with the leader';
      await sleep(clock, pollMs, signal);
      leaderlessMs = this.#hasLeader || isLoading() ? 0 : leaderlessMs + pollMs;
    }
    return null;
  }

  get #hasLeader(): boolean {
    return (this.#ports.consensus()?.raftNode.softState.leader ?? null) !== null;
  }
}
