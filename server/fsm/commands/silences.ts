/** Adds and removes silences. Ended ones stay in the list until their place is needed. */
import { type Silence, silencesMax } from '../../../proto/schema/notify/silence.ts';
import type { Body, Change } from '../change.ts';
import type { ApplyResult } from '../outcome.ts';
import { reject } from '../outcome.ts';

export function applySilencePut(change: Change, { silence }: Body<'silence.put'>): ApplyResult {
  const silences = new Map(change.state.silences);
  if (!silences.has(silence.id) && silences.size >= silencesMax) {
    const ended = [...silences.values()].find((each) => lastEnd(each) <= change.timeMs);
    if (ended === undefined) {
      return reject('BUSY', `too many silences (limit ${silencesMax}): remove one first`);
    }
    silences.delete(ended.id);
  }
  silences.set(silence.id, { ...silence, startMs: silence.startMs ?? Math.floor(change.timeMs) });
  change.state.silences = silences;
  return {};
}

export function applySilenceRemove(change: Change, { id }: Body<'silence.remove'>): ApplyResult {
  const silences = new Map(change.state.silences);
  silences.delete(id);
  change.state.silences = silences;
  return {};
}

/** Without the cron expression: servers with different time zone data would otherwise remove different silences. */
function lastEnd({ startMs, durationMs, recurring }: Silence): number {
  return (recurring === null ? startMs : (recurring.endMs ?? Number.POSITIVE_INFINITY)) + durationMs;
}
