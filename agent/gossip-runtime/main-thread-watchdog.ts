/**
 * Detects a blocked main thread. The other members do not notice it, because the gossip thread still answers probes. So the main
 * thread increments a counter, and the gossip thread sends an event when the counter stops.
 */
import type { Gossip } from '../gossip/gossip.ts';
import type { FromThread, ThreadChannel, ToThread } from './thread-messages.ts';

/** Interval of the main thread for counting, and of the gossip thread for checking. */
export const heartbeatIntervalMs = 1_000;
/** Missed heartbeats until the event is sent. After the whole process was suspended there is only one. */
const missedMax = 5;

/** User events with a JSON payload: `{"Node": name, "Ms": duration}`. */
export const stalledEvent = 'rollcall:agent-stalled';
export const resumedEvent = 'rollcall:agent-resumed';

/** Runs in the main thread. Returns the function that stops it. */
export function startHeartbeat(heartbeats: Int32Array): () => void {
  const timer = setInterval(() => Atomics.add(heartbeats, 0, 1), heartbeatIntervalMs);
  timer.unref();
  return () => clearInterval(timer);
}

/** Runs in the gossip thread. Returns the function that stops it. */
export function watchMainThread(options: {
  heartbeats: Int32Array;
  gossip: Pick<Gossip, 'fireEvent'>;
  channel: Pick<ThreadChannel<FromThread, ToThread>, 'post'>;
  name: string;
}): () => void {
  const { heartbeats, gossip, channel, name } = options;
  let last = Atomics.load(heartbeats, 0);
  let missed = 0;
  const fireEvent = (event: string) => {
    const payload = Buffer.from(JSON.stringify({ Node: name, Ms: missed * heartbeatIntervalMs }), 'utf8');
    gossip.fireEvent(event, payload, false);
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
