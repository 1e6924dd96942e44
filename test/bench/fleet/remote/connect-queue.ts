/**
 * Lets the thousands of light agents of one process take turns at connecting. A real agent has a CPU of its
 * own. Without a queue, all handshakes share one thread and time out, and their repetitions keep that thread
 * busy for good.
 */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { RpcConnection } from '../../../../proto/rpc/client.ts';
import type { Clock, Timer } from '../../../../proto/runtime/host.ts';
import { hostClock } from '../../../../proto/runtime/host-clock.ts';

const limits = {
  /** The attempts of this process that run at a time. */
  attemptsMax: 200,
  /**
   * The attempts that begin in one turn of the event loop. A busy process has long turns, and so begins fewer
   * attempts.
   */
  perTurnMax: 10,
};
const host = hostClock();
const waiting: Array<() => void> = [];
let attempts = 0;
let isScheduled = false;

function startSoon(): void {
  if (isScheduled || waiting.length === 0 || attempts >= limits.attemptsMax) return;
  isScheduled = true;
  setImmediate(() => {
    isScheduled = false;
    const next = waiting.splice(0, Math.min(limits.perTurnMax, limits.attemptsMax - attempts));
    attempts += next.length;
    for (const start of next) start();
    startSoon();
  });
}

/**
 * The clock of one light agent. Its timers wait while the agent is in the queue and has no connection. Such
 * an agent would only repeat calls that reach no server, and the repetitions of 5,000 agents make each turn
 * of the event loop last 20 s.
 */
export class QueueClock implements Clock {
  readonly nowMs = host.nowMs;
  readonly wallMs = host.wallMs;
  readonly #overdue = new Set<() => void>();
  #queued = 0;
  #connections: RpcConnection[] = [];

  after(delayMs: number, run: () => void): Timer {
    const fire = () => {
      if (this.#queued > 0 && !this.#connections.some(({ usable }) => usable)) this.#overdue.add(restart);
      else run();
    };
    const restart = () => {
      timer = host.after(0, fire);
    };
    let timer = host.after(delayMs, fire);
    return {
      cancel: () => {
        timer.cancel();
        this.#overdue.delete(restart);
      },
    };
  }

  /** Calls `attempt` when it is this agent's turn. Rejects with STOPPING if `signal` has aborted by then. */
  async connectInTurn(signal: AbortSignal, attempt: () => Promise<RpcConnection>): Promise<RpcConnection> {
    this.#queued += 1;
    await new Promise<void>((resolve) => {
      waiting.push(resolve);
      startSoon();
    });
    this.#queued -= 1;
    this.#resume();
    try {
      if (signal.aborted) throw new ExpectedError('STOPPING');
      const connection = await attempt();
      this.#connections = [...this.#connections.filter(({ usable }) => usable), connection];
      this.#resume();
      return connection;
    } finally {
      attempts -= 1;
      startSoon();
    }
  }

  #resume(): void {
    for (const restart of this.#overdue) restart();
    this.#overdue.clear();
  }
}
