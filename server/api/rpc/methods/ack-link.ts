/** Finds the problems behind the signed acknowledgement link of a notification. */
import { fullAccess } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { generalReceivers } from '../../../../proto/schema/notify/audience.ts';
import type { LinkedProblems } from '../../../../proto/schema/rpc/acknowledgements.ts';
import { isSigned } from '../../../notify/word/ack-links.ts';
import { summaryOf } from '../../../notify/word/message-text.ts';
import { nodeFactsOf } from '../../../notify/word/node-facts.ts';
import { pathOf } from '../../../notify/word/render.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import {
  type Acknowledgement,
  type AckTarget,
  incidentAlerts,
  keepsEachAcknowledgement,
  releasedOffset,
  storedAcknowledgements,
} from '../../../state/fsm/problems/acknowledgements.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { MethodRequest } from '../method.ts';
import { readProblems } from './problems.ts';

const listedMax = 20;
/** A link needs no token, so only this many people can acknowledge a failure through it. */
const peopleMax = 10;

/**
 * Returns what a link acknowledges. That has a `receiver` if the link is that of a receiver that may not read
 * names. Throws an error with the status 403 unless this cluster has signed the link.
 */
export function targetOfLink(
  { consensus, context }: MethodRequest,
  { incident, signature, receiver: named }: ParamsOf<'notify.readLink'>,
): AckTarget {
  const { state } = consensus.fsm;
  const config = context.notify.config();
  // A link whose receiver could read names when it was sent does not sign that receiver.
  const isForAll = isSigned(state.linkKey, incident, signature);
  const receiver = config?.receivers.find(({ name }) =>
    isForAll ? name === named : isSigned(state.linkKey, incident, signature, name),
  )?.name;
  if (!isForAll && receiver === undefined)
    throw new ExpectedError('BAD_REQUEST', 'This link is not valid.', { status: 403 });
  const isLimited =
    receiver !== undefined &&
    ruleOf(state, keepsEachAcknowledgement)() &&
    !generalReceivers(config!).has(receiver);
  return { incident, node: '', check: '', ...(isLimited && { receiver }) };
}

/** Describes the problems as they were notified, because the holder of a link may have no right to read more. */
export async function readLink(
  link: ParamsOf<'notify.readLink'>,
  request: MethodRequest,
): Promise<LinkedProblems> {
  const { state } = request.consensus.fsm;
  const target = targetOfLink(request, link);
  const { incident, receiver } = target;
  const open = incidentAlerts(state, incident, receiver)?.filter(
    ({ current, flapping }) => current !== null || flapping !== 'no',
  );
  const alerts = new Map(open?.map((told) => [told.key, told]));
  const { problems } = await readProblems(request, ({ key }) => alerts.has(key), { access: fullAccess });
  const given = givenByLink(state, target);
  // The holder of a limited link must not read the names of another customer.
  const names = problems.map(({ acknowledgements = [] }) =>
    acknowledgements.flatMap((each) => ([undefined, receiver].includes(each.receiver) ? each.by : [])),
  );
  // A flapping check has no open problem at the moments when it passes.
  if (names.length === 0) names.push(given.map(({ by }) => by));
  const sent = [...state.notify.recent.values()].filter(
    (each) => each.incident === incident && each.receiver === (receiver ?? each.receiver),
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
    acknowledgedBy: names.some(({ length }) => length === 0)
      ? []
      : [...new Set(names.flat())].slice(0, listedMax),
    lastTitle: sent.sort((a, b) => b.sequence - a.sequence)[0]?.title ?? '',
    ...(receiver !== undefined && { limitedTo: receiver }),
    takesMore: takesMore(state, given),
  };
}

/**
 * A link needs no token, so it writes only what is new, and never replaces a comment. Returns who has
 * acknowledged if there is nothing to write, or else null. Throws an error if the comment cannot be stored.
 */
export function earlierPerson(
  state: Readonly<State>,
  { by, comment, ...target }: AckTarget & Pick<Acknowledgement, 'by' | 'comment'>,
): string | null {
  const given = givenByLink(state, target);
  const own = given.findLast((each) => each.by === by);
  const known = own ?? (takesMore(state, given) ? undefined : given.at(-1));
  if (known === undefined || (own && own.comment === undefined && comment !== undefined)) return null;
  if (comment === undefined || comment === own?.comment) return known.by;
  throw new ExpectedError(
    'BAD_REQUEST',
    `${known.by} has already acknowledged this, so your comment was not stored. Open the problem to add it: ${comment}`,
    { status: 409 },
  );
}

function takesMore(state: Readonly<State>, given: readonly Acknowledgement[]): boolean {
  return given.length < (ruleOf(state, keepsEachAcknowledgement)() ? peopleMax : 1);
}

/** Returns the acknowledgements of an incident after its newest failure, notification and release. */
function givenByLink(state: Readonly<State>, target: AckTarget): Acknowledgement[] {
  let { offset } = state.lostHistory;
  for (const { key, notifiedOffset } of incidentAlerts(state, target.incident, target.receiver) ?? []) {
    const row = rowWithKey(state, key);
    const failedOffset = Math.max(row?.severityOffset ?? 0, row?.downOffset ?? 0);
    offset = Math.max(offset, notifiedOffset, failedOffset, releasedOffset(state, key));
  }
  return storedAcknowledgements(state, target).filter((each) => each.offset > offset);
}
