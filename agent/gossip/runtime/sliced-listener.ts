/**
 * Handles the messages of the gossip thread in time slices. One push/pull can change thousands of members,
 * and Node.js would deliver all these messages before it runs a timer or reads a socket. `flow-control.ts`
 * limits how many messages can wait.
 */
import type { Clock } from '../../../proto/runtime/host.ts';

/** Time for messages in one turn of the event loop. */
export const sliceMs = 10;

/**
 * Returns a function that passes each message to `listener` in order: at once, or in a later turn if this
 * turn's time is used up.
 */
export function slicedListener<Message>(
  clock: Pick<Clock, 'nowMs'>,
  listener: (message: Message) => void,
  defer: (run: () => void) => void = setImmediate,
): (message: Message) => void {
  const waiting: Message[] = [];
  let endMs: number | null = null;
  const deliver = () => {
    if (endMs === null) {
      endMs = clock.nowMs() + sliceMs;
      defer(() => {
        endMs = null;
        if (waiting.length > 0) deliver();
      });
    }
    while (waiting.length > 0 && clock.nowMs() < endMs) listener(waiting.shift()!);
  };
  return (message) => {
    waiting.push(message);
    deliver();
  };
}
