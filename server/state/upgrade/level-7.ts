/**
 * From level 6 (release 1.5) to level 7 (release 1.6). The rows stay as they are, because servers of 1.6 have
 * changed none in this step, and a server that applies their log again must arrive at their state.
 */
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { failureSentence, isFailureEvidence } from '../../../proto/wording/failure-sentence.ts';
import { areAllInMaintenance } from '../fsm/availability/failed-parents.ts';
import { correctedHealth, isBehindMaintenance } from '../fsm/availability/record.ts';
import { blockingChecks, blocksAlways, failingChecks, groupsOf, isOfSite } from '../fsm/catalog/turns.ts';
import { membersOf } from '../fsm/causes/member.ts';
import { hasOutlived } from '../fsm/causes/same-failure.ts';
import { applySent } from '../fsm/cluster/server-warnings.ts';
import { applySettings } from '../fsm/notify/message-settings.ts';
import { endsWithNode } from '../fsm/silences/table.ts';
import { type Step, was } from './step.ts';

export const level7: Step = {
  level: 7,
  formerRules: [
    // Turns knew no sites, no group of the hosts without a service, and no check that may be passed over.
    was(groupsOf, (state, request) =>
      groupsOf(state, request).flatMap(({ site: _, ...group }) => (group.service === '' ? [] : group)),
    ),
    was(isOfSite, () => true),
    was(blocksAlways, () => false),
    was(blockingChecks, (state, node) => failingChecks(state, node)),
    // The uptime of a target did not depend on the host at its address, nor on the maintenance or age of a parent.
    was(membersOf, () => []),
    was(areAllInMaintenance, () => false),
    was(correctedHealth, () => 'unknown' as const),
    was(isBehindMaintenance, () => false),
    was(hasOutlived, () => false),
    // Removing a target also cancelled its past maintenance.
    was(endsWithNode, () => true),
    // An open warning got no further receivers.
    was(applySent, (change, body) => {
      const row = change.state.serverWarnings.get(body.offset);
      return row?.receivers.every(({ name }) => name !== body.name) ? {} : applySent(change, body);
    }),
    // The event named both settings, even if they had not changed.
    was(applySettings, (change, { pageUrl, timezone }) => {
      change.state.messageSettings = { pageUrl, timezone };
      const [link, zone] = [pageUrl, timezone].map((value) => value || 'the default');
      const Output = `${change.author?.By || 'The operator'} set the link in messages to ${link}, and their time zone to ${zone}`;
      change.emit({ Kind: 'definitions.applied', Cause: 'operator', Output });
      return {};
    }),
    // A removed node lost its title, and a failure among two members had the sentence of larger clusters.
    was(draftEvent, (fields) => {
      const { Kind, Evidence, Output } = fields;
      if (Kind === 'node.reaped') return draftEvent({ ...fields, Evidence: null });
      if (!isFailureEvidence(Evidence) || Output !== failureSentence(Evidence)) return draftEvent(fields);
      return draftEvent({ ...fields, Output: failureSentence({ ...Evidence, Gossip: null }) });
    }),
  ],
};
