/** Finds the problems behind the signed acknowledgement link of a notification. */
import { fullAccess } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { LinkedProblems } from '../../../../proto/schema/rpc/acknowledgements.ts';
import type { RecentNotification } from '../../../notify/records/records.ts';
import { isSigned } from '../../../notify/word/ack-links.ts';
import { summaryOf } from '../../../notify/word/message-text.ts';
import { nodeFactsOf } from '../../../notify/word/node-facts.ts';
import { pathOf } from '../../../notify/word/render.ts';
import { recordsOf } from '../../../state/fsm/notify/table.ts';
import { incidentAlerts, releasedOffset } from '../../../state/fsm/problems/acknowledgements.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { MethodRequest } from '../method.ts';
import { readProblems } from './problems.ts';

const listedMax = 20;

/** Throws an error with the status 403 unless this cluster has signed the link. */
export function requireSignature({ linkKey }: Readonly<State>, incident: string, signature: string): void {
  if (!isSigned(linkKey, incident, signature))
    throw new ExpectedError('BAD_REQUEST', 'This link is not valid.', { status: 403 });
}

/** Describes the problems as they were notified, because the holder of a link may have no right to read more. */
export async function readLink(
  { incident, signature }: ParamsOf<'notify.readLink'>,
  request: MethodRequest,
): Promise<LinkedProblems> {
  const { state } = request.consensus.fsm;
  requireSignature(state, incident, signature);
  const open = incidentAlerts(state, incident)?.filter(
    ({ current, flapping }) => current !== null || flapping !== 'no',
  );
  const alerts = new Map(open?.map((told) => [told.key, told]));
  const { problems } = await readProblems(request, ({ key }) => alerts.has(key), { access: fullAccess });
  const names = new Set(problems.map(({ acknowledgedBy }) => acknowledgedBy));
  // A flapping check has no open problem at the moments when it passes.
  if (names.size === 0) names.add(acknowledgedByLink(state, incident));
  const sent = recordsOf<RecentNotification>(state.notify, 'recent').filter(
    (each) => each.incident === incident,
  );
  return {
    problems: [...alerts.values()].slice(0, listedMax).map(({ alert, flapping }) => ({
      title: summaryOf({
        kind: flapping === 'yes' ? 'flapping' : 'firing',
        alerts: [{ ...alert, ...nodeFactsOf(state.catalog, alert) }],
        total: 1,
      }),
      path: pathOf([alert]),
    })),
    total: alerts.size,
    acknowledgedBy: names.has('') ? [] : [...names].slice(0, listedMax),
    lastTitle: sent.sort((a, b) => b.sequence - a.sequence)[0]?.title ?? '',
  };
}

/** Returns who has acknowledged an incident after its newest failure, notification and release, or ''. */
export function acknowledgedByLink(state: Readonly<State>, incident: string): string {
  let { offset } = state.lostHistory;
  for (const { key, notifiedOffset } of incidentAlerts(state, incident) ?? []) {
    const failedOffset = rowWithKey(state, key)?.severityOffset ?? 0;
    offset = Math.max(offset, notifiedOffset, failedOffset, releasedOffset(state, key));
  }
  const known = state.acknowledgements.get(incident);
  return known !== undefined && known.offset > offset ? known.by : '';
}
