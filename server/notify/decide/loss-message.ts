/**
 * The message about a loss of history. A receiver may have heard of a problem that the servers no longer know,
 * and whose end they therefore cannot tell. So it reads what is open now.
 */
import type { Incident, ToldAlert } from '../../state/fsm/notify/incidents.ts';
import type { NewNotification } from '../../state/fsm/notify/notifications.ts';
import type { State } from '../../state/fsm/state.ts';
import type { ReceiverTraits } from '../notification.ts';
import { type Now, never } from '../now.ts';
import { isOpen, stateOf } from './alerts/states.ts';
import { contentOf } from './incidents/content.ts';
import { confirmMs } from './lost-history.ts';

/** By then, each problem has been confirmed by its agent or has waited for it, and was told again. */
const afterMs = confirmMs.other + 10_000;

/** Returns when the message is due, or `never`. `toldOffset` is that of the last loss that was told. */
export function lossMessageClusterMs(
  { lostHistory: { offset, clusterMs } }: Readonly<State>,
  toldOffset: number | undefined,
): number {
  return offset > (toldOffset ?? 0) ? clusterMs + afterMs : never;
}

/** An alert whose end still waits, as in a group or while it flaps, is open: its next failure is not told. */
function asOpen(told: ToldAlert): ToldAlert | [] {
  if (isOpen(told)) return told;
  const { resultCause: _, ...kept } = told.alert;
  const alert = { ...kept, status: told.severity, output: '', resolvedWallMs: null };
  return stateOf(told) === 'replaced' ? [] : { ...told, alert };
}

/** `incidents` are those of the receiver. */
export function lossMessage(
  { lostHistory }: Readonly<State>,
  logId: string,
  { name, needsStart }: ReceiverTraits,
  incidents: readonly Incident[],
  now: Now,
): NewNotification {
  const open = incidents.flatMap((each) => (each.hasEnded ? [] : each.alerts.flatMap(asOpen)));
  const { alerts, total } = contentOf('restored', [
    ...new Map(open.map((each) => [each.key, each])).values(),
  ]);
  const context = [
    'Problems that began after that state, such as that of a backup, get no message about their end.',
    ...(needsStart
      ? [
          'Resolve by hand this incident, and each one that was opened between that state and the restore. What still fails has a new one.',
        ]
      : []),
    total === 0 ? 'None of your problems is open now.' : 'Only these of your problems are open now:',
  ];
  return {
    ...{ kind: 'restored', severity: 'warning', receiver: name, lane: '(restored)', number: 1, total },
    incident: `${logId.slice(0, 8)}-restored-${lostHistory.offset}`,
    alerts: alerts.map((alert) => ({ ...alert, isDurationUncertain: true })),
    context: context.join('\n'),
    hasNoAckLink: true,
    createdWallMs: now.wallMs,
  };
}
