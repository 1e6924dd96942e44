/** Creates, updates and removes rows of nodes. */

import { builtInChecks, builtInRow } from '../../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { EventCause, HealthEvent } from '../../../../proto/schema/event.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { deleteIn } from '../../catalog/by-node.ts';
import { removedMax } from '../availability/state.ts';
import type { Change } from '../change.ts';
import { type EstimatesState, reportedStartOf } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import type { CommandError } from '../outcome.ts';
import { reject } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { writeCheck } from './checks.ts';
import { type EnrolledRoles, type HostFields, hasHostFields, hostFieldsOf } from './host-fields.ts';
import { cascadeOf, clearNode, tellRewrittenCheck, tellRowsGo } from './listed-rows.ts';
import { maintenanceOfAbsent } from './maintenance-limits.ts';
import { returnFields } from './node-event-fields.ts';
import { putConsulService } from './servers.ts';

/**
 * The part of the enrollment table that keeps revoked hosts out of the catalog, and says which hosts are
 * remote.
 */
export type RevokedNames = EnrolledRoles & { readonly revokedNames: { has(node: string): boolean } };

/** The outputs of the check `serfHealth`. Clients of Consul know the first two, so they must not change. */
export const aliveOutput = 'Agent alive and reachable';
export const failedOutput = 'Agent not live or unreachable';
export const leftOutput = 'Agent left the cluster';

/** What the leader knows about the return of a node: why it was gone, and when it came back if that was earlier. */
interface Return {
  readonly evidence?: HealthEvent['Evidence'] | undefined;
  readonly observedWallMs?: number | undefined;
}

/** Returns why an agent may not write under this node name and id, or null if it may. */
export function identityRefusal(
  state: Change<RevokedNames>['state'],
  { identity }: { readonly identity: AgentIdentity },
): { error: CommandError } | null {
  const { catalog } = state;
  if (state.revokedNames.has(identity.node))
    return reject('PERMISSION_DENIED', `Permission denied: ${identity.node} was removed from the cluster`);
  const row = catalog.node(identity.node);
  if (row?.appliedAs !== undefined) {
    return reject(
      'NAME_TAKEN',
      `node name ${row.name} is used by one of the ${row.appliedAs}; remove that, or choose another node_name`,
    );
  }
  const isForeign = row !== undefined && (row.external || row.id !== identity.nodeId);
  if (row !== undefined && isForeign && isLivingAgent(row)) {
    return reject(
      'NAME_TAKEN',
      `node name ${identity.node} is used by a running agent with id ${row.id} (${row.address}); choose another node_name`,
    );
  }
  const former = catalog.nodeById(identity.nodeId);
  if (former !== undefined && former.name !== identity.node && isLivingAgent(former)) {
    return reject(
      'NAME_TAKEN',
      `node id ${identity.nodeId} is used by the running agent ${former.name} (${former.address}); a copied data directory needs a new node id`,
    );
  }
  return null;
}

/**
 * Creates or updates the catalog row of an agent's node. An existing node keeps its state (alive, failed or
 * left). The
 * node is marked as alive if the row is new, or if the agent has a new node id because it uses another data directory.
 * Returns an error if the name belongs to a node that was removed from the cluster, or to a running agent
 * with another
 * node id.
 */
export function upsertAgentNode(
  change: Change<RevokedNames & ProblemsState>,
  identity: AgentIdentity,
  returned: Return = {},
): NodeRow | { error: CommandError } {
  const { catalog } = change;
  const refusal = identityRefusal(change.state, { identity });
  if (refusal !== null) return refusal;
  const row = catalog.node(identity.node);
  const isForeign = row !== undefined && (row.external || row.id !== identity.nodeId);
  const former = catalog.nodeById(identity.nodeId);
  const host = hostFieldsOf(change.state, identity);
  const journal = former ?? { journalId: '', revision: 0 };
  if (former !== undefined && former.name !== identity.node) deleteNode(change, former, 'join');
  if (row !== undefined && !isForeign) return refreshNode(change, row, host);
  if (row !== undefined) clearNode(change, row.name, false);
  return comeAlive(
    change,
    row,
    {
      name: identity.node,
      ...host,
      id: identity.nodeId,
      state: 'alive',
      external: false,
      life: (row?.life ?? 0) + 1,
      incarnation: 0,
      journalId: journal.journalId,
      revision: journal.revision,
      ...(former?.journalRuns && { journalRuns: former.journalRuns }),
      createIndex: row?.createIndex ?? change.index,
      modifyIndex: change.index,
    },
    returned,
  );
}

/**
 * Returns the error for an attempt to use the catalog API on a node that `rollcall apply` manages: a cron
 * job, or a target (a host or URL without an agent).
 */
export function appliedNodeError({ name, appliedAs }: NodeRow): { error: CommandError } {
  if (appliedAs === 'sites')
    return reject('BAD_REQUEST', `${name} is a site: it cannot be changed, and goes away with its last host`);
  return reject(
    'BAD_REQUEST',
    `${name} is one of the ${appliedAs}: change it with \`rollcall apply\`, or run \`rollcall remove ${appliedAs === 'targets' ? 'target' : 'cron-job'} ${name}\``,
  );
}

/** Marks a failed or left node as alive again, and increments its `life` counter. */
export function rejoinNode(change: Change<ProblemsState>, row: NodeRow, returned: Return): NodeRow {
  return comeAlive(
    change,
    row,
    {
      ...row,
      state: 'alive',
      life: row.life + 1,
      modifyIndex: change.index,
    },
    returned,
  );
}

/** Removes a node with its services and checks. */
export function deleteNode(change: Change, row: NodeRow, cause: EventCause): void {
  tellRowsGo(change, row.name, false);
  change.catalog.removeNode(row.name, change.index);
  ruleOf(change.state, keepTitle)(change, row);
  const titled = row.title !== undefined && { Evidence: { Title: row.title } };
  change.emit({
    Kind: 'node.reaped',
    Node: row.name,
    From: row.state,
    Cause: cause,
    Life: row.life,
    ...titled,
  });
}

/** Messages and reports still speak of a removed node, whose name can be an address that they must not show. */
export function keepTitle({ catalog: { removedTitles } }: Change, { name, title }: NodeRow): void {
  removedTitles.delete(name);
  if (title !== undefined) removedTitles.set(name, title);
  if (removedTitles.size > removedMax) removedTitles.delete(removedTitles.keys().next().value!);
}

/**
 * Writes Consul's `serfHealth` check, which shows the node's state in gossip. Emits no check event, because
 * the node events already report that state. `observedWallMs` is the time of a change that is logged late.
 */
export function updateSerfHealth(
  change: Change,
  node: string,
  status: string,
  output: string,
  observedWallMs?: number,
): void {
  const row = {
    node,
    id: serfHealth,
    name: builtInChecks.serfHealth.name,
    notes: '',
    status,
    output,
    serviceId: '',
    serviceName: '',
    serviceTags: [],
    type: '',
    definition: {},
  };
  writeCheck(change, row, 'newest', ruleOf(change.state, observedTime)(observedWallMs));
}

/** Returns the time of a node's change that is logged late, or '' for the time of the command. */
export function observedTime(observedWallMs: number | undefined): string {
  return isoTime(observedWallMs ?? null);
}

/** Lets a node be alive only since the end of an absence that is logged afterwards, unless it has returned again since. */
export function dateAbsence(change: Change, node: string, returnedWallMs: number): void {
  const row = change.catalog.check(node, serfHealth);
  if (row !== undefined && Date.parse(row.lastChange) < returnedWallMs)
    change.catalog.putCheck({ ...row, lastChange: isoTime(returnedWallMs), modifyIndex: change.index });
}

function isLivingAgent(row: NodeRow): boolean {
  return row.state === 'alive' && !row.external;
}

function comeAlive(
  change: Change<ProblemsState & Pick<EstimatesState, 'nodeExits'>>,
  before: NodeRow | undefined,
  row: NodeRow,
  { evidence = null, observedWallMs }: Return,
): NodeRow {
  change.catalog.putNode(row);
  const reported = reportedStartOf(change.state.nodeExits?.get(row.name)?.current, evidence, change.wallMs);
  change.emit({
    Kind: before?.state === 'failed' ? 'node.recovered' : 'node.joined',
    Node: row.name,
    From: before?.state ?? '',
    To: 'alive',
    Cause: 'join',
    ObservedAt: ruleOf(change.state, observedTime)(observedWallMs),
    ...returnFields(change.state, evidence, reported?.isExact === false),
    Life: row.life,
  });
  updateSerfHealth(change, row.name, 'passing', aliveOutput, observedWallMs);
  putConsulService(change, row.id);
  if (before === undefined || before.id === row.id) resumeMaintenance(change, row.name);
  return row;
}

/**
 * Writes the maintenance checks that a host had when it was shut down. Its agent sends them only with the
 * first full sync, and a check that fails before that sync would be notified. The sync also removes
 * maintenance that has ended meanwhile.
 */
function resumeMaintenance(change: Change<ProblemsState>, node: string): void {
  const absent = change.state.absentNodes.get(node);
  if (!absent?.hadJournal) return;
  for (const id of Object.keys(absent.maintenance)) {
    if (change.catalog.check(node, id) !== undefined) continue;
    const check = maintenanceOfAbsent(absent, id);
    const builtIn = check.serviceId === '' ? builtInChecks.nodeMaintenance : builtInChecks.serviceMaintenance;
    const kept = change.state.keptMaintenance.get(node)?.get(id);
    // With other tags or labels, subscribers would get two more events for maintenance that has never ended.
    const Labels = kept?.definition.Labels;
    const row = {
      ...builtInRow(builtIn, 'critical', ''),
      ...check,
      node,
      serviceTags: kept?.serviceTags ?? [],
      ...(Labels && { definition: { Labels } }),
    };
    writeCheck(change, row);
    deleteIn(change.state.keptMaintenance, node, id);
    tellRewrittenCheck(change, kept, row, cascadeOf());
  }
}

function refreshNode(change: Change, row: NodeRow, host: HostFields): NodeRow {
  if (hasHostFields(row, host)) return row;
  const { settings: _, remote: _remote, ...kept } = row;
  const next = { ...kept, modifyIndex: change.index, ...host };
  change.catalog.putNode(next);
  return next;
}
