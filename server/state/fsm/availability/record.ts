/**
 * Records the availability of nodes and services as a side effect of the commands that change the catalog.
 * Availability has no Raft command of its own.
 */

import { isRemoteHost, isSite, type NodeRow } from '../../../../proto/schema/catalog.ts';
import { recheckMs } from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../../proto/schema/event-fields.ts';
import type { CatalogChanges } from '../../catalog/catalog.ts';
import { views } from '../../catalog/health.ts';
import { forgetCauses } from '../causes/declared.ts';
import type { Change } from '../change.ts';
import { estimateOf } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import { momentOf } from '../problems/lifecycle.ts';
import { isDownAfterRemoval } from '../problems/removed-instances.ts';
import type { ProblemsState } from '../problems/state.ts';
import { type AppliedTargets, affectedDependents, healthGivenParents } from './failed-parents.ts';
import { type Health, healthOfParts, healthWhileAbsent, type PartHealth, wholeNode } from './health.ts';
import { type AvailabilityState, type CountedNode, type Part, putTrack, trackOf } from './state.ts';
import { advance, type RecordTime, withUnrecordedSpan } from './time.ts';
import { emptyTrack, type Move, withMinimum, withMove } from './track.ts';

export type RecordChange = Change<
  AvailabilityState & AppliedTargets & Pick<ProblemsState, 'absentNodes' | 'problems' | 'removedInstances'>
>;

/**
 * Number of recent health changes kept for each service instance. The servers need these changes to correct
 * the uptime history when they learn only afterwards that a node was down. Anything before the oldest kept
 * change cannot be corrected.
 */
const changesMax = 6;
/**
 * The longest agent restart that the uptime history counts as unknown time instead of down time. Applies only
 * if the host itself kept running.
 */
const restartMsMax = 60_000;

/**
 * Records the availability changes that a command has caused. Call it after each command, once the problems
 * have been updated.
 */
export function recordChanges(change: RecordChange, { nodes, services }: CatalogChanges): void {
  // The first Raft entry of a cluster can be a membership change, which carries no timestamp.
  if (change.wallMs === 0) return;
  timeOf(change);
  if (nodes.length > 0 || change.events.length > 0) recordNodes(change, { nodes, services });
  forgetCauses(change.state);
  recordRemovals(change, services);
  // A service can stop counting as down without a change in the catalog, for example through `rollcall
  // retire` or planned maintenance. Such a service is not in `services`, so look at all services whose failed
  // instances were deregistered.
  const { countedRemovals, removedInstances } = change.state;
  if (countedRemovals.size !== removedInstances.size || change.events.some(isOfPlan)) {
    // Nor does the catalog change when a service has not returned from a shutdown.
    const overdue = [...removedInstances].flatMap(([name, { isAfterShutdown }]) =>
      isAfterShutdown ? name : [],
    );
    recordRemovals(change, [...countedRemovals.keys(), ...overdue]);
  }
  for (const name of services) recordMinimum(change, name);
}

/** Whether the event begins or ends the planned maintenance of a node, which has no check. */
function isOfPlan({ Kind, Check }: HealthEvent): boolean {
  return Check === '' && (Kind === 'maintenance.started' || Kind === 'maintenance.ended');
}

/** Records the health of the nodes that a command has changed, and of the targets that depend on them. */
function recordNodes(
  change: RecordChange,
  { nodes, services }: Pick<CatalogChanges, 'nodes' | 'services'>,
): void {
  forgetCauses(change.state);
  const outsideCatalog: string[] = [];
  const newest = new Map<string, HealthEvent>();
  for (const event of change.events) {
    const { Kind, Node, Cause } = event;
    const exit = newest.get(Node);
    if (Cause === 'late' && (Kind === 'node.recovered' || Kind === 'node.joined') && exit !== undefined)
      recordAbsence(change, event, Date.parse(exit.ObservedAt));
    // When a node that has already left is retired (no longer expected back), or its maintenance ends, the
    // catalog does not change. The loop over the changed `nodes` below would miss that node, so record it
    // here. The same holds for planned maintenance.
    if (
      isOfPlan(event) ||
      Kind === 'node.retired' ||
      (Kind === 'maintenance.ended' && change.state.absentNodes.has(Node))
    ) {
      recordNode(change, Node, change.wallMs);
      outsideCatalog.push(Node);
    }
    if (event.ObservedAt !== '') newest.set(Node, event);
  }
  const dependents = affectedDependents(change.state, { nodes: [...nodes, ...outsideCatalog], services });
  // These events say whether the maintenance of a parent still holds the message back.
  for (const { Kind, Node } of change.events)
    if (Kind.startsWith('problem.') && ruleOf(change.state, isBehindMaintenance)(change.state, Node))
      recordNode(change, Node, change.wallMs);
  for (const node of new Set([...nodes, ...dependents])) {
    const event = newest.get(node);
    recordNode(change, node, event === undefined ? change.wallMs : Date.parse(event.ObservedAt));
  }
}

/**
 * Keeps a service down in the uptime history after its failed instances were deregistered, and ends that down
 * time when the service recovers or is retired (see `server/state/fsm/problems/removed-instances.ts`).
 * `names` are the services to look at; a service whose history is already correct is skipped.
 */
export function recordRemovals(change: RecordChange, names: Iterable<string>): void {
  const { countedRemovals, removedInstances } = change.state;
  for (const name of names) {
    const wasDown = countedRemovals.get(name) ?? false;
    const isDown = isDownAfterRemoval(change.state, name);
    if (removedInstances.has(name)) countedRemovals.set(name, isDown);
    else countedRemovals.delete(name);
    if (isDown === wasDown) continue;
    const event =
      change.events.findLast(({ Kind, ServiceName }) => ServiceName === name && Kind !== 'service.changed') ??
      change.events.findLast(({ Kind }) => Kind.startsWith('maintenance.'));
    move(change, '', name, {
      fromRecordedMs: recordedOf(change, event?.ObservedAt ? Date.parse(event.ObservedAt) : change.wallMs),
      untilRecordedMs: Number.POSITIVE_INFINITY,
      before: isDown ? 'absent' : 'down',
      after: isDown ? 'down' : 'absent',
    });
  }
}

/**
 * Records in the uptime history that the cluster had no leader from `sinceWallMs` (Unix milliseconds) until
 * now.
 */
export function recordLeaderless(change: RecordChange, sinceWallMs: number): void {
  change.state.recordTime = ruleOf(change.state, withAbsence)(
    timeOf(change),
    recordedOf(change, sinceWallMs),
  );
}

export function withAbsence(time: RecordTime, sinceRecordedMs: number): RecordTime {
  return withUnrecordedSpan(time, sinceRecordedMs, true);
}

/**
 * Records the current health of a node and its instances, as the catalog shows it. `observedWallMs` is when
 * that health began, in Unix milliseconds.
 */
export function recordNode(change: RecordChange, node: string, observedWallMs: number): void {
  const { countedNodes, absentNodes } = change.state;
  const row = change.catalog.node(node);
  const state = row?.state ?? '';
  if (row !== undefined) ruleOf(change.state, forgetOtherKind)(change.state, row);
  let known = countedNodes.get(node);
  if (known !== undefined && known.state !== 'alive' && state === 'alive')
    known = afterReturn(change, node, known);
  let found: readonly PartHealth[] = [];
  if (row !== undefined && state !== 'left') found = healthOfParts(change.state, row);
  else if (absentNodes.has(node)) found = healthWhileAbsent(change.state, node, known?.parts);
  if (row?.appliedAs === 'targets' && found.length > 0) {
    found = found.with(0, { ...wholeNode, health: recordParents(change, node, found[0]!.health) });
    known = countedNodes.get(node);
  } else change.state.failingDependents.delete(node);
  if (known === undefined ? found.length === 0 : known.state === state && isSame(known, found)) return;
  const atRecordedMs = Math.max(
    recordedOf(change, observedWallMs),
    known?.changedRecordedMs ?? Number.NEGATIVE_INFINITY,
  );
  const turn = (part: Pick<Part, 'service'>, before: Health, after: Health, fromRecordedMs = atRecordedMs) =>
    move(change, node, part.service, {
      fromRecordedMs,
      untilRecordedMs: Number.POSITIVE_INFINITY,
      before,
      after,
    });
  const former = new Map(known?.parts.map((part) => [part.id, part]));
  const parts = found.map(({ id, service, health }): Part => {
    let part = former.get(id)?.service === service ? former.get(id) : undefined;
    if (part !== undefined) former.delete(id);
    if (part !== undefined && healthOf(part) === health) return part;
    if (part !== undefined && health === 'up' && wasOldResult(part, atRecordedMs))
      part = correctLast(change, node, part, 'maintenance');
    // The journal of a remote host arrives after its recovery, and has the changes from before the recovery.
    const fromRecordedMs =
      part !== undefined && isBehindLink(change, node)
        ? Math.max(recordedOf(change, observedWallMs), part.changes.at(-1)![0])
        : atRecordedMs;
    turn({ service }, part === undefined ? 'absent' : healthOf(part), health, fromRecordedMs);
    // Unlike a spread, `concat` leaves no spare room in the list.
    return {
      id,
      service,
      changes: (part?.changes.slice(1 - changesMax) ?? []).concat([[fromRecordedMs, health]]),
    };
  });
  for (const part of former.values()) turn(part, healthOf(part), 'absent');
  const counted = { state, changedRecordedMs: atRecordedMs, parts };
  if (parts.length === 0) countedNodes.delete(node);
  else countedNodes.set(node, known ? withLastAbsence(counted, known, [...former.values()]) : counted);
}

/** Keeps the last absence of a host while it runs. `gone` are the instances that `counted` no longer has. */
function withLastAbsence(counted: CountedNode, before: CountedNode, gone: readonly Part[]): CountedNode {
  const { lastAbsence } = before;
  if (lastAbsence === undefined || counted.state !== 'alive') return counted;
  if (before.state !== 'alive')
    return {
      ...counted,
      lastAbsence: { ...lastAbsence, untilRecordedMs: counted.changedRecordedMs, removed: gone },
    };
  const ids = new Set(counted.parts.map(({ id }) => id));
  const removed = lastAbsence.removed.filter(({ id }) => !ids.has(id));
  return { ...counted, lastAbsence: { ...lastAbsence, removed } };
}

/** A cron job does not continue the history of a website that had its name, and likewise for all kinds. */
export function forgetOtherKind(
  { tracks, countedNodes }: AvailabilityState,
  { name, appliedAs }: NodeRow,
): void {
  const { present, removed } = tracks.node;
  // The history of a node that is present may be so old that it does not name its kind.
  const former = removed.get(name) ?? { appliedAs: present.get(name)?.appliedAs ?? appliedAs };
  if (former.appliedAs === appliedAs) return;
  for (const rows of [present, removed, countedNodes]) rows.delete(name);
}

/**
 * Applies the rules of `failed-parents.ts` to the history of a target, and returns the health to record from
 * now on.
 */
function recordParents(change: RecordChange, node: string, ofChecks: Health): Health {
  const { state } = change;
  const { health, correctsDownTime, dependent } = healthGivenParents(
    state,
    node,
    ofChecks,
    timeOf(change).nowRecordedMs,
  );
  if (dependent === null) state.failingDependents.delete(node);
  else state.failingDependents.set(node, dependent);
  if (correctsDownTime) {
    const known = state.countedNodes.get(node)!;
    const part = known.parts[0]!;
    const corrected = correctLast(change, node, part, ruleOf(state, correctedHealth)(part, health));
    state.countedNodes.set(node, { ...known, parts: known.parts.with(0, corrected) });
  }
  return health;
}

/** What down time becomes that a parent has caused. `next` is the health that follows it. */
export function correctedHealth({ changes }: Part, next: Health): 'maintenance' | 'unknown' {
  return [next, changes.at(-2)?.[1]].includes('maintenance') ? 'maintenance' : 'unknown';
}

/** Whether a target fails, and counts as in maintenance because its parent is. */
export function isBehindMaintenance(state: Readonly<AvailabilityState>, node: string): boolean {
  const part = state.failingDependents.has(node) ? state.countedNodes.get(node)?.parts[0] : undefined;
  return part !== undefined && healthOf(part) === 'maintenance';
}

/**
 * Whether a node or instance that is up at `atRecordedMs` was down only by a result from its maintenance. The
 * leader runs the failing checks again when the maintenance ends.
 */
function wasOldResult({ changes }: Part, atRecordedMs: number): boolean {
  const [fromRecordedMs, health] = changes.at(-1)!;
  const isAfterMaintenance = health === 'down' && changes.at(-2)?.[1] === 'maintenance';
  return isAfterMaintenance && atRecordedMs - fromRecordedMs <= recheckMs;
}

/** Gives the time since the last change of a node or instance another health, and returns the corrected part. */
function correctLast(change: RecordChange, node: string, part: Part, after: Health): Part {
  const [fromRecordedMs, before] = part.changes.at(-1)!;
  const untilRecordedMs = Number.POSITIVE_INFINITY;
  move(change, node, part.service, { fromRecordedMs, untilRecordedMs, before, after });
  return { ...part, changes: part.changes.with(-1, [fromRecordedMs, after]) };
}

/**
 * Stores the service's `min_passing` in its uptime history, if the setting is a number of instances. A
 * percentage such as `50%` need not be stored. A service can fall below a percentage only when instances are
 * down, and it then counts as degraded anyway.
 */
export function recordMinimum(change: RecordChange, name: string): void {
  const { present } = change.state.tracks.service;
  const known = present.get(name);
  if (known === undefined) return;
  let minimum = 0;
  for (const value of change.catalog.discovery.of(name)?.minimums.keys() ?? [])
    if (typeof value === 'number') minimum = Math.max(minimum, value);
  present.set(name, withMinimum(known, minimum, timeOf(change)));
}

/**
 * Whether the event `returned` (`node.joined` or `node.recovered`) ends a short restart of the agent, during
 * which the host and its services kept running. If the agent does not say why it was gone, an orderly stop
 * counts as a restart.
 */
function isShortRestart(returned: HealthEvent, absentMs: number): boolean {
  const { Absence, AbsentMs = 0 } = (returned.Evidence ?? {}) as AbsenceEvidence;
  const isRestart =
    Absence === undefined
      ? returned.From === 'left'
      : Absence === 'agent_restarted' || Absence === 'agent_killed';
  return isRestart && Math.max(absentMs, AbsentMs) <= restartMsMax;
}

/**
 * Corrects the history of a node that has returned in this command, if only its agent was restarted. The
 * absence was recorded as down time, because a restart looks like an outage until it is over. It becomes
 * unknown time, except for instances that were down before. Returns `known` with these corrections.
 */
function afterReturn(change: RecordChange, node: string, known: CountedNode): CountedNode {
  const returned = change.events.findLast(
    ({ Kind, Node }) => Node === node && (Kind === 'node.joined' || Kind === 'node.recovered'),
  );
  if (returned === undefined) return known;
  const parts = known.parts.map((part): Part => {
    const [fromRecordedMs, before] = part.changes.at(-1)!;
    const absentMs = recordedOf(change, momentOf(change, returned).wallMs) - fromRecordedMs;
    if (before !== 'failed' || part.changes.at(-2)?.[1] === 'down' || !isShortRestart(returned, absentMs))
      return part;
    return correctLast(change, node, part, 'unknown');
  });
  const wasLoggedLate =
    returned.Kind === 'node.recovered' && (isBehindLink(change, node) || wasOffUnseen(change, returned));
  const corrected = { ...known, parts: wasLoggedLate ? withRealStart(change, returned, parts) : parts };
  const lastAbsence = ruleOf(change.state, lastAbsenceOf)(change, returned);
  return lastAbsence === undefined ? corrected : { ...corrected, lastAbsence };
}

/** Describes the absence that the event ends. Returns undefined if the agent has run all the time. */
export function lastAbsenceOf(change: RecordChange, returned: HealthEvent): CountedNode['lastAbsence'] {
  const { Absence, AbsentMs = 0 } = (returned.Evidence ?? {}) as AbsenceEvidence;
  const exit = change.state.nodeExits.get(returned.Node);
  const logged = exit?.current ?? exit?.past[0];
  if (logged === undefined || Absence === 'unreachable') return undefined;
  const { wallMs } = momentOf(change, returned);
  const goneWallMs = Math.min(logged.goneWallMs, wallMs - AbsentMs);
  const [fromRecordedMs, untilRecordedMs] = [recordedOf(change, goneWallMs), recordedOf(change, wallMs)];
  return {
    fromRecordedMs,
    untilRecordedMs,
    isRestart: isShortRestart(returned, wallMs - goneWallMs),
    removed: [],
  };
}

/**
 * Whether a host that has returned went down while the servers were down too. They have logged its failure only
 * when they stopped waiting for it.
 */
function wasOffUnseen({ state }: RecordChange, { Node, Evidence }: HealthEvent): boolean {
  const exit = state.nodeExits.get(Node);
  const absence = exit?.current ?? exit?.past[0];
  const estimate = absence && estimateOf(state, { node: Node, check: '' }, absence.goneWallMs);
  return estimate !== undefined && (Evidence as AbsenceEvidence | null)?.Absence !== 'unreachable';
}

/** Whether the node is a remote host or a site. */
function isBehindLink({ catalog }: RecordChange, node: string): boolean {
  return isRemoteHost(catalog.node(node)) || isSite(catalog.node(node));
}

/**
 * Lets the down time of a host or site begin when its absence did, as in the notification of its recovery. If
 * only the link of a remote host was down, the instances get their last known health back for that time, and
 * the journal of the host then adds what has changed.
 */
function withRealStart(change: RecordChange, returned: HealthEvent, parts: Part[]): Part[] {
  const { Node: node, Evidence } = returned;
  const { Absence, AbsentMs = 0 } = (Evidence ?? {}) as AbsenceEvidence;
  const goneWallMs = momentOf(change, returned).wallMs - AbsentMs;
  const goneRecordedMs = Math.min(recordedOf(change, goneWallMs), parts[0]!.changes.at(-1)![0]);
  const running =
    Absence === 'unreachable'
      ? healthOfParts(change.state, change.catalog.node(node)!, views.uptimeBehindLink)
      : [];
  const lastKnown = new Map(running.slice(1).map(({ id, health }) => [id, health]));
  return parts.map((part) => {
    if (!part.changes.some(([atMs, health]) => health === 'failed' && atMs >= goneRecordedMs)) return part;
    const [wrong, right] = [
      lastKnown.has(part.id) ? 'failed' : 'up',
      lastKnown.get(part.id) ?? 'failed',
    ] as const;
    const span = [goneRecordedMs, Number.POSITIVE_INFINITY] as const;
    const changes = correctSpan(change, node, part, span, (before) => (before === wrong ? right : null));
    return { ...part, changes: realChanges(changes) };
  });
}

/** Keeps only the newest real changes, because a record of the journal is never dated before the last change. */
export function realChanges(changes: Part['changes']): Part['changes'] {
  return changes
    .filter(([atMs], at, all) => atMs < (all[at + 1]?.[0] ?? Number.POSITIVE_INFINITY))
    .filter(([, health], at, all) => health !== all[at - 1]?.[1])
    .slice(-changesMax);
}

/**
 * Corrects the uptime history when the servers learn of a node's absence only after the node is back. The
 * absence lasted from `goneWallMs` (Unix milliseconds) until the agent observed the event `returned`.
 */
function recordAbsence(change: RecordChange, returned: HealthEvent, goneWallMs: number): void {
  const { Node: node, ObservedAt } = returned;
  const known = change.state.countedNodes.get(node);
  const [sinceMs, endRecordedMs] = [
    recordedOf(change, goneWallMs),
    recordedOf(change, Date.parse(ObservedAt)),
  ];
  if (known === undefined || endRecordedMs <= sinceMs) return;
  const isRestart = isShortRestart(returned, endRecordedMs - sinceMs);
  const parts = known.parts.map((part) => {
    const changes = correctSpan(change, node, part, [sinceMs, endRecordedMs], (before) => {
      if (before === 'maintenance' || before === 'failed') return null;
      return isRestart && before !== 'down' ? 'unknown' : 'failed';
    });
    return { ...part, changes: changes.slice(-changesMax) };
  });
  change.state.countedNodes.set(node, {
    ...known,
    changedRecordedMs: Math.max(known.changedRecordedMs, endRecordedMs),
    parts,
  });
}

/**
 * Replaces each health that a node or instance had within a span of time by the result of `correct`, unless
 * that is null. Returns the new changes of the part.
 */
export function correctSpan(
  change: RecordChange,
  node: string,
  { service, changes }: Part,
  [sinceRecordedMs, endRecordedMs]: readonly [number, number],
  correct: (before: Health) => Health | null,
): Part['changes'] {
  return changes.flatMap(([startRecordedMs, before], at): Part['changes'] => {
    const fromRecordedMs = Math.max(startRecordedMs, sinceRecordedMs);
    const untilRecordedMs = Math.min(changes[at + 1]?.[0] ?? Number.POSITIVE_INFINITY, endRecordedMs);
    const after = correct(before);
    if (fromRecordedMs >= untilRecordedMs || after === null) return [[startRecordedMs, before]];
    move(change, node, service, { fromRecordedMs, untilRecordedMs, before, after });
    return [
      [startRecordedMs, before],
      [fromRecordedMs, after],
      [untilRecordedMs, before],
    ];
  });
}

function move(change: RecordChange, node: string, service: string, moved: Move): void {
  const [kind, name] = service === '' ? (['node', node] as const) : (['service', service] as const);
  const tracks = change.state.tracks[kind];
  const time = timeOf(change);
  const known = trackOf(tracks, name) ?? emptyTrack(moved.fromRecordedMs);
  const { appliedAs } = (kind === 'node' && change.catalog.node(node)) || known;
  const { past, recent, missed } = withMove(known, moved, time);
  const row =
    kind === 'service'
      ? { past, recent, missed, node: known.node ?? node }
      : { past, recent, missed, ...(appliedAs && { appliedAs }) };
  putTrack(tracks, name, row, time);
}

function isSame({ parts }: CountedNode, found: readonly PartHealth[]): boolean {
  return (
    parts.length === found.length &&
    found.every(({ id, service, health }, at) => {
      const part = parts[at]!;
      return part.id === id && part.service === service && healthOf(part) === health;
    })
  );
}

function healthOf({ changes }: Part): Health {
  return changes.at(-1)![1];
}

/**
 * Advances the clock of the uptime history (see `time.ts`) to the time of this command, and returns that
 * clock.
 */
export function timeOf({ state, wallMs }: RecordChange): RecordTime {
  state.recordTime = advance(state.recordTime, wallMs, state.clusterMs);
  return state.recordTime;
}

/**
 * Converts a time on this leader's wall clock (Unix milliseconds) to the clock of the uptime history (see
 * `time.ts`). The result is never in the future, and never before this cluster began recording.
 */
export function recordedOf(change: RecordChange, atWallMs: number): number {
  const { nowRecordedMs, ownSinceRecordedMs } = timeOf(change);
  return Math.max(ownSinceRecordedMs, nowRecordedMs - Math.max(0, Math.round(change.wallMs - atWallMs)));
}
