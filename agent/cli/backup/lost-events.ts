/** Decides whether a backup may replace a file although it lacks events that all servers have lost. */
import { stat } from 'node:fs/promises';
import type { Gap } from '../../../server/state/fsm/offset-gaps.ts';

const listedMax = 5;

export interface LossVerdict {
  /** Names the lost events, or is empty if there are none. */
  readonly leftOut: string;
  /** Says why the backup must not replace the file, and what to do. Empty if it may. */
  readonly refusal: string;
}

/**
 * No later backup can have the `lost` events, so a backup without them is whole. But a file from before the loss
 * may be their only copy. Its time of change decides, because this host cannot read an encrypted backup.
 */
export async function judgeLoss(lost: readonly Gap[], file: string): Promise<LossVerdict> {
  if (lost.length === 0) return { leftOut: '', refusal: '' };
  const ranges = lost.slice(0, listedMax).map(({ from, to }) => `${from} to ${to}`);
  const leftOut = `the events ${ranges.join(', ')}${lost.length > listedMax ? ' and more' : ''}, which all servers have lost`;
  const existing = file === '-' ? undefined : await stat(file, { throwIfNoEntry: false });
  const isOlder = existing !== undefined && lost.some(({ time }) => existing.mtimeMs <= Date.parse(time!));
  const refusal = `${file} was written before that loss, and may be the only copy of these events. Move it away to keep it. The next backup is then whole.`;
  return { leftOut, refusal: isOlder ? refusal : '' };
}
