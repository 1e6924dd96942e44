/** Lets hosts take turns for their work. `server/state/fsm/catalog/turns.ts` has the rules. */

import { ExpectedError } from '../../../../proto/errors.ts';
import type { ParamsOf, ResultOf } from '../../../../proto/rpc/rpc.ts';
import { consulServiceName } from '../../../../proto/schema/constants.ts';
import { costOf } from '../../../leader/rate-limits.ts';
import { type Blocker, blockerOf, isAlone, turnOf } from '../../../state/fsm/catalog/turns.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import type { MethodRequest } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

/** Hosts ask again after 2 s. Above 200 waiting hosts, they ask less often, so 100 requests arrive a second. */
const retry = { minMs: 2_000, perHostMs: 10 };

/** A host that is gone with its turn must not block the others for long. */
const turnMsMax = 24 * 3_600_000;

export async function beginTurn(
  params: ParamsOf<'maintenance.beginTurn'>,
  request: MethodRequest,
): Promise<ResultOf<'maintenance.beginTurn'>> {
  const { node, id } = params;
  const { clock } = request.context;
  const state = () => request.consensus.fsm.state;
  if (state().catalog.node(node) === undefined) throw new ExpectedError('NOT_FOUND', `No node ${node}`);
  const { waitingHosts } = leaderTasksOf(request.context);
  // Waiting writes nothing.
  let blocker = blockerOf(state(), params, clock.wallMs()) ?? unhealthyVoter(node, request);
  if (blocker === undefined) {
    await write(request, {
      kind: 'maintenance.beginTurn',
      ...params,
      durationMs: Math.min(params.durationMs, turnMsMax),
    });
    if (turnOf(state(), node)?.id === id) {
      waitingHosts.delete(node);
      return { waitsFor: '', retryMs: 0, isAlone: isAlone(state(), params, clock.wallMs()) };
    }
    blocker = blockerOf(state(), params, clock.wallMs());
  }
  const retryMs = Math.max(retry.minMs, retry.perHostMs * waitingHosts.size);
  if (blocker === undefined) return { waitsFor: 'another host was admitted first', retryMs, isAlone: false };
  waitingHosts.set(node, { blocker, untilMs: clock.nowMs() + 3 * retryMs });
  return { waitsFor: blockerText(blocker, node, request) + groupText(blocker), retryMs, isAlone: false };
}

export async function endTurn({ node, id }: ParamsOf<'maintenance.endTurn'>, request: MethodRequest) {
  leaderTasksOf(request.context).waitingHosts.delete(node);
  if (turnOf(request.consensus.fsm.state, node)?.id === id)
    await write(request, { kind: 'maintenance.endTurn', node, id });
  return {};
}

export function listTurns(_: object, request: MethodRequest): ResultOf<'maintenance.turns'> {
  const { state } = request.consensus.fsm;
  const { waitingHosts } = leaderTasksOf(request.context);
  const rows = [...state.maintenanceLimits.keys()].sort().flatMap((node) => {
    const turn = turnOf(state, node);
    return turn
      ? { node, untilWallMs: (turn.startWallMs + turn.durationMs) as number | null, waitsFor: '' }
      : [];
  });
  for (const [node, { blocker, untilMs }] of waitingHosts) {
    if (untilMs < request.context.clock.nowMs()) waitingHosts.delete(node);
    else rows.push({ node, untilWallMs: null, waitsFor: blockerText(blocker, node, request) });
  }
  return { rows: rows.filter(({ node }) => request.caller.access().allows('node:read', node)) };
}

/** A server can pass all its checks while it cannot reach the leader, and only the leader knows that. */
function unhealthyVoter(node: string, { context, consensus }: MethodRequest): Blocker | undefined {
  const servers = leaderTasksOf(context).autopilot.health();
  const { catalog } = consensus.fsm.state;
  const own = catalog.node(node)?.id;
  const other = servers.find(({ id, voter, healthy }) => id !== own && voter && !healthy);
  if (other === undefined || !servers.some(({ id }) => id === own)) return undefined;
  const name = catalog.nodeById(other.id)?.name ?? other.address;
  return { node: name, group: { service: consulServiceName }, reason: 'is behind in Raft' };
}

function write(request: MethodRequest, command: CommandBody & { node: string }): Promise<unknown> {
  leaderTasksOf(request.context).rateLimits.take({ kind: 'node', node: command.node }, costOf(command, 1));
  return proposeUnlessRefused(request.consensus, command);
}

/** A remote host learns only the names of its own site. */
function blockerText(
  { node, reason }: Blocker,
  waiter: string,
  { caller, consensus }: MethodRequest,
): string {
  const [site, ownSite] = [node, waiter].map((each) => consensus.fsm.state.catalog.node(each)?.remote?.site);
  const access = caller.access();
  const isNamed = access.allows('node:read', node) || (access.isRemoteHost && site && site === ownSite);
  return `${isNamed ? node : 'another host'} ${reason}`;
}

/** The group is one of the waiting host, which therefore knows its name. */
function groupText({ group }: Blocker): string {
  if (group === undefined) return '';
  if (group.meta !== undefined) return ` (same ${group.meta[0]})`;
  if (group.service === '') return ' (no service)';
  return group.service === consulServiceName ? ' (a server)' : ` (service ${group.service})`;
}
