/** What a notification means for a receiver that keeps a state per incident. */
import type { NotificationKind } from '../../notification.ts';

export type Phase = 'firing' | 'acknowledged' | 'resolved';

const phases: Readonly<Record<NotificationKind, Phase>> = {
  firing: 'firing',
  repeat: 'firing',
  partly_resolved: 'firing',
  flapping: 'firing',
  summary: 'firing',
  outage: 'firing',
  quorum_lost: 'firing',
  test: 'firing',
  acknowledged: 'acknowledged',
  resolved: 'resolved',
  steady: 'resolved',
  quorum_back: 'resolved',
};

export function phaseOf(kind: NotificationKind): Phase {
  return phases[kind];
}
