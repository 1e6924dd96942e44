/** What level 9 has changed in the health of instances, and in the times at which it changes. */
import { factsOfUnseenHost } from '../fsm/availability/health.ts';
import { lastAbsenceOf, withAbsence } from '../fsm/availability/record.ts';
import { withUnrecordedSpan } from '../fsm/availability/time.ts';
import { changeTimeOf } from '../fsm/catalog/checks.ts';
import { notifyOnlyChecksOf } from '../fsm/catalog/node-exits.ts';
import { withCatalogStatus } from '../fsm/catalog/outdated-status.ts';
import { severityTimeOf } from '../fsm/notify/subscriber-updates.ts';
import { hostFactsOf } from '../fsm/problems/host-facts.ts';
import { onHostReturned } from '../fsm/problems/returned-hosts.ts';
import { causeOfTurn } from '../fsm/problems/service-times.ts';
import { type StepPart, was } from './step.ts';

export const health: StepPart = {
  formerRules: [
    // After a restore, a host that was shut down in maintenance mode counted as down.
    was(factsOfUnseenHost, (state, node) => ({ ...hostFactsOf(state, node), modesAtShutdown: undefined })),
    // Only the checks of remote hosts kept the time of their observation.
    was(changeTimeOf, ({ catalog }, node, { ObservedAt = '' }) =>
      catalog.node(node)?.remote ? ObservedAt : '',
    ),
    // The problem of a service began and ended when the servers learned of its cause.
    was(causeOfTurn, () => undefined),
    // What an agent reported after its return had no effect on the time before.
    was(onHostReturned, () => {}),
    was(lastAbsenceOf, () => undefined),
    was(notifyOnlyChecksOf, () => []),
    // A changed definition brought along the status from an old disk.
    was(withCatalogStatus, (_, sent) => sent),
    // A new severity had only the time of its event.
    was(severityTimeOf, () => ''),
    // An absence of the servers was unknown even for what stayed down. The earlier ones remain so.
    was(withAbsence, (time, sinceRecordedMs) => withUnrecordedSpan(time, sinceRecordedMs)),
  ],
};
