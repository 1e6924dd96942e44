/**
 * Detects a blocked main thread. Other members would not notice it, because the gossip thread still answers
 * probes. The main thread therefore increments a shared counter, and the gossip thread sends a user event
 * when the counter stops.
 */

import type { Timer } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { alignedMs } from '../../../proto/runtime/tasks/tasks.ts';
import type { Gossip } from '../core/gossip.ts';
import type { FromThread, ThreadChannel, ToThread } from './thread-messages.ts';

/** How often the main thread increments the counter, and how often the gossip thread checks it. */
export const heartbeatIntervalMs = 1_000;
/**
 * Number of missed heartbeats of the main thread after which the gossip thread announces that the main thread
 * is blocked. Suspending the whole process does not trigger this, because the gossip thread is then suspended
 * too and sees at most one missed heartbeat.
 */
const missedMax = 5;

/**
 * Names of the user events that announce that an agent's main thread is blocked, or runs again. Their payload
 * is JSON: `{"Node": name, "Ms": duration}`.
 */
export const stalledEvent = 'rollcall:agent-stalled';
export const resumedEvent = 'rollcall:agent-resumed';

/** Returns the payload of both events. `stallMs` is how long the main thread has been blocked. */
export function stallPayload(node: string, stallMs: number): Uint8Array {
  return Buffer.from(JSON.stringify({ Node: node, Ms: stallMs }), 'utf8');
}

/**
 * Starts the main thread's heartbeat, which increments the shared counter `heartbeats`, and returns a
 * function that stops it. Call it in the main thread.
 */
export function startHeartbeat(heartbeats: Int32Array): () => void {
  const clock = hostClock();
  const beat = (): Timer =>
    clock.after(alignedMs(clock, heartbeatIntervalMs), () => {
      Atomics.add(heartbeats, 0, 1);
      timer = beat();
    });
  let timer = beat();
  return () => timer.cancel();
}

/**
 * Starts monitoring the main thread's heartbeat counter, and returns a function that stops monitoring. Call
 * it in the gossip thread.
 */
export function monitorMainThread(options: {
  heartbeats: Int32Array;
  gossip: Pick<Gossip, 'fireEvent'>;
  channel: Pick<ThreadChannel<FromThread, ToThread>, 'post'>;
  name: string;
}): () => void {
  const { heartbeats, gossip, channel, name } = options;
  let last = Atomics.load(heartbeats, 0);
  let missed = 0;
  const fireEvent = (event: string) => {
    gossip.fireEvent(event, stallPayload(name, missed * heartbeatIntervalMs), false);
  };
  const timer = setInterval(() => {
    const now = Atomics.load(heartbeats, 0);
    if (now === last) {
      missed += 1;
      if (missed === missedMax) fireEvent(stalledEvent);
    } else {
      if (missed >= missedMax) {
        fireEvent(resumedEvent);
        channel.post({ message: { kind: 'main-stall', stallMs: missed * heartbeatIntervalMs } });
      }
      missed = 0;
    }
    last = now;
  }, heartbeatIntervalMs);
  timer.unref();
  return () => clearInterval(timer);
}
