/** Says how the types of receivers differ for the decision when to notify. */

import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import type { Receiver, ReceiverTraits } from '../notification.ts';
import { destinationOf } from '../records/renamed-receivers.ts';

/**
 * Receiver types whose messages people read. To spare people a flood of messages, the queued notifications
 * for such a receiver are combined into one summary once `waitingForPeopleMax` are waiting.
 */
const toPeople: ReadonlySet<ReceiverConfig['type']> = new Set([
  'slack',
  'email',
  'ntfy',
  'telegram',
  'teams',
  'apprise',
]);
const waitingForPeopleMax = 50;
const waitingForProgramsMax = 10_000;

/** Without `receiver`, the result lacks the times at which notifications are sent again. */
export function traitsOf(config: ReceiverConfig, receiver?: Receiver): ReceiverTraits {
  const { name, type } = config;
  const { refreshMs = null, refreshResolvedMs = 0 } = receiver ?? {};
  const isForPeople = toPeople.has(type);
  const waitingMax = isForPeople ? waitingForPeopleMax : waitingForProgramsMax;
  return {
    name,
    refreshMs,
    refreshResolvedMs,
    ungrouped: type === 'alertmanager',
    isForPeople,
    waitingMax,
    destination: destinationOf(config),
    staysAcknowledged: type === 'pagerduty',
    needsStart: type === 'pagerduty',
  };
}
