/** Decodes the user events that the gossip thread of an agent sends while the main thread is blocked. */

import { isRecord, isStringOfLength } from '../../../proto/encoding/type-guards.ts';
import { tryParseJson } from '../../../proto/parse/try-parse-json.ts';
import type { UserEvent } from '../core/membership.ts';
import { resumedEvent, stalledEvent } from '../runtime/main-thread-watchdog.ts';

export interface StallEvent {
  readonly node: string;
  readonly kind: 'stalled' | 'resumed';
  /** Text for the `Output` field of the `agent.stalled` event. */
  readonly text: string;
}

const nameMax = 512;

/**
 * Decodes a user event that says that an agent's main thread is blocked or runs again. Returns undefined for
 * other user events and for invalid payloads.
 */
export function decodeStallEvent({
  name,
  payload,
}: Pick<UserEvent, 'name' | 'payload'>): StallEvent | undefined {
  if (name !== stalledEvent && name !== resumedEvent) return undefined;
  const body = tryParseJson(payload);
  if (!isRecord(body)) return undefined;
  const { Node: node, Ms: ms } = body;
  const isValid =
    isStringOfLength(node, 1, nameMax) && typeof ms === 'number' && ms >= 0 && Number.isFinite(ms);
  if (!isValid) return undefined;
  const seconds = `${Math.round(ms / 1_000)} s`;
  if (name === resumedEvent) {
    return { node, kind: 'resumed', text: `the main thread of this agent runs again after ${seconds}` };
  }
  return { node, kind: 'stalled', text: `the main thread of this agent has been blocked for ${seconds}` };
}
