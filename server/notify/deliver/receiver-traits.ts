/** Says how the types of receivers differ for the decision when to notify. */

import { isForPeople, type ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { destinationOf } from '../../state/fsm/notify/destination.ts';
import type { Receiver, ReceiverTraits } from '../notification.ts';
import { placesOf } from './places.ts';

/** To spare people a flood of messages, this many queued notifications are combined into one summary. */
const waitingForPeopleMax = 50;
const waitingForProgramsMax = 10_000;

/** Without `receiver`, the result lacks the times at which notifications are sent again. */
export function traitsOf(config: ReceiverConfig, receiver?: Receiver): ReceiverTraits {
  const { name, type } = config;
  const { refreshMs = null, refreshResolvedMs = 0, places = placesOf(config) } = receiver ?? {};
  const waitingMax = isForPeople(config) ? waitingForPeopleMax : waitingForProgramsMax;
  return {
    name,
    refreshMs,
    refreshResolvedMs,
    ungrouped: type === 'alertmanager',
    isForPeople: isForPeople(config),
    waitingMax,
    destination: destinationOf(config),
    places,
    staysAcknowledged: type === 'pagerduty',
    needsStart: type === 'pagerduty',
  };
}
