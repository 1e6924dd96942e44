import { refusedPauseMs } from '../../notify/deliver/outbox.ts';
import type { DeliveryResult } from '../../notify/notification.ts';

const retryMs = 5_000;

/** Returns how long a server waits before it sends a warning again that a receiver has not accepted. */
export function retryPauseMs(result: Extract<DeliveryResult, { kind: 'retry' }>, failingMs: number): number {
  const { afterMs, unauthorized, rateLimited } = result;
  return unauthorized || rateLimited
    ? Math.max(afterMs ?? 0, refusedPauseMs(failingMs))
    : (afterMs ?? retryMs);
}
