/**
 * Maps each kind of notification to a state of its incident, for receivers such as PagerDuty that track
 * incidents.
 */
import type { NotificationKind } from '../../../notification.ts';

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
