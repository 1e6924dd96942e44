/** Releases acknowledged problems, so that they are notified again. */
import { fullAccess } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { hasOnlyChecks } from '../../../../proto/schema/node-kind.ts';
import type { EndedAcknowledgement } from '../../../../proto/schema/rpc/acknowledgements.ts';
import type { ListedProblem } from '../../../../proto/schema/rpc/problems.ts';
import { storedCheckId } from '../../../../proto/wording/plain-words.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import {
  type AckTarget,
  incidentAlerts,
  keepsEachAcknowledgement,
  perRowMax,
  releasedMax,
} from '../../../state/fsm/problems/acknowledgements.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { MethodRequest } from '../method.ts';
import { authorOf } from './definitions.ts';
import { readProblems } from './problems.ts';

/** Throws NOT_FOUND if the target has no open problem. */
export async function release(
  { by: given, ...target }: ParamsOf<'notify.release'>,
  request: MethodRequest,
): Promise<{ released: number; ended: EndedAcknowledgement[] }> {
  const { fsm, raftNode } = request.consensus;
  const { problems } = await readProblems(request, ({ kind }) => kind !== 'server', {
    access: fullAccess,
    keepsFlapping: true,
    isBrief: true,
  });
  request.authorize();
  const named = namedProblems(fsm.state, problems, target);
  if (named.length === 0) {
    const name = target.incident || [target.node, target.check].filter(Boolean).join('/');
    throw new ExpectedError('NOT_FOUND', `There is nothing to release: no open problem is named ${name}`);
  }
  const all = problemsToRelease(named, problems);
  const { by, token } = authorOf(request, given);
  const endedOf = ({ acknowledgements = [] }: ListedProblem) =>
    acknowledgements.slice(-perRowMax).map(({ by, receiver }) => ({ by, ...(receiver && { receiver }) }));
  for (let at = 0; at < all.length; at += releasedMax) {
    const some = all.slice(at, at + releasedMax);
    await raftNode.propose({
      kind: 'notify.release',
      keys: some.map(({ key }) => key),
      by,
      token,
      ...(ruleOf(fsm.state, keepsEachAcknowledgement)() && { ended: some.map(endedOf) }),
    });
  }
  const ended = all.flatMap(({ id, node, check, serviceName, acknowledgements = [] }) =>
    acknowledgements.map((each) => ({ ...each, id, node, check, serviceName })),
  );
  return { released: all.length, ended };
}

function namedProblems(
  state: Readonly<State>,
  open: readonly ListedProblem[],
  { incident, node, check }: AckTarget,
): ListedProblem[] {
  if (incident !== '') {
    const keys = new Set(incidentAlerts(state, incident)?.map(({ key }) => key));
    return open.filter(({ id, key }) => id === incident || keys.has(key));
  }
  const ofNode = open.filter((each) => each.kind !== 'service' && each.node === node);
  if (check === '' && hasOnlyChecks(state.catalog.node(node))) return ofNode;
  return ofNode.filter((each) => each.check === (storedCheckId(check) === serfHealth ? '' : check));
}

/**
 * Returns the acknowledged problems among `named` and among their effects, such as the service of
 * a check or the hosts of a site. A receiver may know only the effect, and would otherwise hear nothing.
 */
function problemsToRelease(named: readonly ListedProblem[], open: readonly ListedProblem[]): ListedProblem[] {
  const acknowledged = new Set(
    open.filter(({ acknowledgements }) => acknowledgements !== undefined).map(({ key }) => key),
  );
  const keys = new Set(named.map(({ key }) => key));
  for (const { kind, causes } of named) {
    // A service counts as acknowledged for as long as all its causes are.
    if (kind === 'service' && causes.every((key) => acknowledged.has(key) && !keys.has(key)))
      for (const key of causes) keys.add(key);
  }
  return open.filter(
    ({ key, causes }) => acknowledged.has(key) && [key, ...causes].some((each) => keys.has(each)),
  );
}
