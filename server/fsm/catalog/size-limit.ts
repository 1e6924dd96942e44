/**
 * Limits the number and the size of the services and checks of one node. A node at its limit gets no new or larger rows. It can still
 * remove rows and change the status of its checks, so that the limit hides no failure of a check that is in the catalog.
 */
import {
  agentPrefix,
  type BuiltInCheck,
  builtInChecks,
  builtInRow,
  isMaintenanceId,
  isReservedServiceId,
} from '../../../proto/schema/built-in-checks.ts';
import type { OwnService } from '../../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../../proto/schema/constants.ts';
import type { NodeLimits } from '../../../proto/schema/node-limits.ts';
import { dataSize } from '../../catalog/data-size.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { type CheckInput, checkInput, type EventMeta, putCheck, removeCheck } from './checks.ts';
import { putService, removeService } from './services.ts';

/** The leader puts its limits into each command, so that servers with other settings still compute the same state. */
export type SizeLimit = Pick<NodeLimits, 'rowsMax' | 'bytesMax'>;

export const noSizeLimit: SizeLimit = { rowsMax: Infinity, bytesMax: Infinity };

/** Characters of its output that a check keeps when the whole output does not fit. */
const shortOutputLength = 200;
/** The few built-in checks of a node are written even at the limit, if they are no larger than this. */
const builtInBytesMax = 16 * 1024;
/**
 * Some checks may exceed the limits: maintenance and the first check of a service by 5 %, so that discovery stays true on a full node,
 * and fleet checks by 10 %, so that no service can keep them out.
 */
const shares = { usual: 1, discovery: 1.05, fleet: 1.1 };
/** The columns that the state machine adds to a row. Only their size matters here. */
const serviceColumns = { createIndex: 0, modifyIndex: 0 };
const checkColumns = { ...serviceColumns, lastChange: '2000-01-01T00:00:00.000Z' };

export interface Growth {
  readonly rows: number;
  readonly bytes: number;
}

/** What does not grow always fits, also on a node that is above a limit which was lowered. */
export function fits({ catalog }: Change, node: string, growth: Growth, limit: SizeLimit): boolean {
  const used = catalog.sizeOf(node);
  return (
    (growth.rows <= 0 || used.rows + growth.rows <= limit.rowsMax) &&
    (growth.bytes <= 0 || used.bytes + growth.bytes <= limit.bytesMax)
  );
}

export function checkGrowth({ catalog }: Change, input: CheckInput): Growth {
  const before = catalog.check(input.node, input.id);
  return {
    rows: Number(before === undefined),
    bytes: dataSize({ ...input, ...checkColumns }) - dataSize(before),
  };
}

/** Includes the checks of the service, because each of them has a copy of its name and tags. */
export function serviceGrowth({ catalog }: Change, node: string, service: OwnService): Growth {
  const before = catalog.service(node, service.id);
  let bytes = dataSize({ ...service, node, ...serviceColumns }) - dataSize(before);
  const copyBytes = dataSize([service.name, service.tags]);
  for (const check of catalog.unsortedChecksOf(node)) {
    if (check.serviceId === service.id) bytes += copyBytes - dataSize([check.serviceName, check.serviceTags]);
  }
  return { rows: Number(before === undefined), bytes };
}

/** The new status of an existing check, with the start of its output. Undefined for a new check. */
export function statusOnly({ catalog }: Change, input: CheckInput): CheckInput | undefined {
  const before = catalog.check(input.node, input.id);
  const isLong = input.output.length > shortOutputLength;
  // Through a buffer, because a slice would keep the whole output in memory and could end in half a character.
  const output = isLong ? `${Buffer.from(input.output.slice(0, shortOutputLength))}…` : input.output;
  return before && { ...before, status: input.status.slice(0, shortOutputLength), output };
}

/** Writes the rows that an agent has sent in one command, as far as they fit, and counts the others. */
export class LimitedRows {
  /** Number of services and checks that were not written, or only with their status. */
  refused = 0;
  readonly #change: Change;
  readonly #node: string;
  readonly #limit: SizeLimit;

  constructor(change: Change, node: string, limit: SizeLimit = noSizeLimit) {
    this.#change = change;
    this.#node = node;
    this.#limit = limit;
  }

  /** Returns true when the row was changed. */
  putService(service: OwnService, meta: EventMeta): boolean {
    if (this.#fits(serviceGrowth(this.#change, this.#node, service)))
      return putService(this.#change, this.#node, service, meta);
    this.refused += 1;
    return false;
  }

  /** Returns true when the row was changed. A shortened output alone does not count as refused. */
  putCheck(input: CheckInput, meta: EventMeta): boolean {
    const change = this.#change;
    const before = change.catalog.check(input.node, input.id);
    if (before === undefined && this.#isLeftOut(input.serviceId)) {
      this.refused += 1;
      return false;
    }
    // The catalog keeps the old output while the status stays the same.
    const stored = before?.status === input.status ? { ...input, output: before.output } : input;
    const isBuiltIn = input.id.startsWith(agentPrefix) || input.id === nodeMaintenance;
    const growth = checkGrowth(change, stored);
    const isFitting = this.#fits(growth) || this.#fits(growth, this.#shareOf(input));
    if (isFitting || (isBuiltIn && dataSize(stored) <= builtInBytesMax))
      return putCheck(change, input, meta, 'ofStatus');
    const short = statusOnly(change, input);
    const isOnlyOutput =
      before && this.#fits(checkGrowth(change, { ...input, status: before.status, output: before.output }));
    if (short !== undefined && isOnlyOutput)
      return putCheck(change, { ...input, output: short.output }, meta, 'ofStatus');
    this.refused += 1;
    if (short !== undefined) return putCheck(change, short, meta, 'ofStatus');
    // A service without any check would count as passing, also while it is down.
    const { node, serviceId } = input;
    return (
      this.#isUnchecked(serviceId) && removeService(change, node, serviceId, { ...meta, Cause: 'limit' })
    );
  }

  #shareOf({ id, serviceId, definition }: CheckInput): number {
    if (definition.FleetCheck === true) return shares.fleet;
    return isMaintenanceId(id) || this.#isUnchecked(serviceId) ? shares.discovery : shares.usual;
  }

  #isLeftOut(serviceId: string): boolean {
    const { catalog } = this.#change;
    if (serviceId === '' || catalog.service(this.#node, serviceId) !== undefined) return false;
    return this.refused > 0 || catalog.check(this.#node, builtInChecks.sizeLimit.id) !== undefined;
  }

  /** Whether the catalog has this service, and no check for it. Maintenance is no such check, because it may end at any time. */
  #isUnchecked(serviceId: string): boolean {
    const { catalog } = this.#change;
    if (isReservedServiceId(serviceId) || catalog.service(this.#node, serviceId) === undefined) return false;
    for (const check of catalog.unsortedChecksOf(this.#node))
      if (check.serviceId === serviceId && !isMaintenanceId(check.id)) return false;
    return true;
  }

  #fits(growth: Growth, share = shares.usual): boolean {
    const { rowsMax, bytesMax } = this.#limit;
    return fits(this.#change, this.#node, growth, { rowsMax: rowsMax * share, bytesMax: bytesMax * share });
  }
}

/** Adds the warning `_agent_size_limit` to the node, and returns its text. `newRows`: how many rows the refused write would have added. */
export function warnOfSize(
  change: Change,
  node: string,
  { rowsMax, bytesMax }: SizeLimit,
  newRows = 1,
): string {
  const mebibytes = Number((bytesMax / 1024 / 1024).toFixed(1));
  const reached =
    change.catalog.sizeOf(node).rows + newRows > rowsMax
      ? `its limit of ${rowsMax} services and checks (limits.node_max_rows)`
      : `its limit of ${mebibytes} MiB for services and checks (limits.node_max_size)`;
  const output = `${node} has reached ${reached}. New ones are not in the catalog, so their failures are not reported. Remove some, or raise the limit on all servers.`;
  // The warning is a row too, so a later text could name the wrong limit.
  if (change.catalog.check(node, builtInChecks.sizeLimit.id) === undefined)
    setWarning(change, node, builtInChecks.sizeLimit, output);
  return output;
}

/** The leader begins the warning `_agent_rate_limit` of a node, or ends it with the output ''. */
export function applyRateWarning(change: Change, body: { node: string; output: string }): ApplyResult {
  return setWarning(change, body.node, builtInChecks.rateLimit, body.output) ? {} : unchanged;
}

/** The output '' removes the warning. Returns true when the catalog was changed. */
export function setWarning(change: Change, node: string, check: BuiltInCheck, output: string): boolean {
  const meta: EventMeta = { Cause: 'limit' };
  if (output === '') return removeCheck(change, node, check.id, meta);
  if ((change.catalog.node(node)?.state ?? 'left') === 'left') return false;
  return putCheck(change, checkInput(change, node, builtInRow(check, 'warning', output)), meta, 'newest');
}
