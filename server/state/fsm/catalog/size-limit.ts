/**
 * Limits the number and total size of one node's services and checks. A node at its limit cannot add or
 * enlarge rows. It can still remove rows and change the status of its checks, so the limit never hides the
 * failure of a check that is already in the catalog.
 */

import * as z from 'zod';
import { boundedName, shortenedText } from '../../../../proto/schema/bounded.ts';
import {
  agentPrefix,
  type BuiltInCheck,
  builtInChecks,
  builtInRow,
  isMaintenanceId,
  isReservedServiceId,
} from '../../../../proto/schema/built-in-checks.ts';
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import { withOutput } from '../../../../proto/schema/with-output.ts';
import { dataSize, sizeChange } from '../../catalog/data-size.ts';
import { type AppliedSelectors, fleetCheckOf, isRemovedFleetCheck } from '../applied-selection.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { count } from '../table.ts';
import { type AllowedServices, mayRegister, mayRegisterCheck, refusalText } from './allowed-services.ts';
import { type CheckInput, checkInput, type EventMeta, putCheck, removeCheck, writeCheck } from './checks.ts';
import { putService, removeService } from './services.ts';

/**
 * The limits for one node. The leader writes its own limits into each command, so that servers with different
 * settings still compute the same state.
 */
export const sizeLimit = z.object({ rowsMax: count, bytesMax: count, servicesMax: count });
export type SizeLimit = z.infer<typeof sizeLimit>;

export const noSizeLimit: SizeLimit = { rowsMax: Infinity, bytesMax: Infinity, servicesMax: Infinity };

/** Number of characters to which a check's output is cut when the whole output does not fit. */
const shortOutputLength = 200;
/**
 * Size up to which a built-in check is written even if the node is at its limit. A node has only a few such
 * checks.
 */
const builtInBytesMax = 16 * 1024;
/**
 * Factors by which some checks may exceed the limits. Maintenance checks and the first check of a service get
 * 5 % extra, so that service discovery stays correct on a full node. Fleet checks get 10 % extra, so that the
 * node's services cannot crowd them out.
 */
const shares = { usual: 1, discovery: 1.05, fleet: 1.1 };
/** The columns that the state machine adds to a row. Only their size matters here. */
const serviceColumns = { createIndex: 0, modifyIndex: 0 };
const checkColumnsBytes = sizeChange({}, { ...serviceColumns, lastChange: '2000-01-01T00:00:00.000Z' });

export interface Growth {
  readonly rows: number;
  readonly bytes: number;
  /** Whether one of the new rows is a service. */
  readonly addsService?: boolean;
}

/**
 * Whether the node stays within its size limits after the given rows and bytes are added. A write that adds
 * nothing always fits, even if the node is above a limit that was lowered.
 */
export function fits(
  { catalog }: Pick<Change, 'catalog'>,
  node: string,
  growth: Growth,
  limit: SizeLimit,
): boolean {
  if (growth.rows <= 0 && growth.bytes <= 0) return true;
  const used = catalog.sizeOf(node);
  return (
    (!growth.addsService || used.services < limit.servicesMax) &&
    (growth.rows <= 0 || used.rows + growth.rows <= limit.rowsMax) &&
    (growth.bytes <= 0 || used.bytes + growth.bytes <= limit.bytesMax)
  );
}

export function checkGrowth({ catalog }: Pick<Change, 'catalog'>, input: CheckInput): Growth {
  const before = catalog.check(input.node, input.id);
  if (before !== undefined) return { rows: 0, bytes: sizeChange(before, input) };
  return { rows: 1, bytes: dataSize(input) + checkColumnsBytes };
}

/**
 * Returns how much the node grows when this service is written. That includes the service's checks, because
 * each check stores a copy of the service's name and tags.
 */
export function serviceGrowth(
  { catalog }: Pick<Change, 'catalog'>,
  node: string,
  service: OwnService,
): Growth {
  const before = catalog.service(node, service.id);
  let bytes = dataSize({ ...service, node, ...serviceColumns }) - dataSize(before);
  const copyBytes = dataSize([service.name, service.tags]);
  for (const check of catalog.unsortedChecksOf(node, service.id)) {
    bytes += copyBytes - dataSize([check.serviceName, check.serviceTags]);
  }
  return { rows: Number(before === undefined), bytes, addsService: before === undefined };
}

/**
 * Returns the existing check with only its status and a shortened output updated; undefined if the check is
 * new.
 */
export function statusOnly({ catalog }: Pick<Change, 'catalog'>, input: CheckInput): CheckInput | undefined {
  const before = catalog.check(input.node, input.id);
  const isLong = input.output.length > shortOutputLength;
  // Copy the text through a Buffer, because a plain slice would keep the whole output in memory and could end
  // in half a character.
  const output = isLong ? `${Buffer.from(input.output.slice(0, shortOutputLength))}…` : input.output;
  const status = input.status.slice(0, shortOutputLength);
  return before && withOutput({ ...before, status }, { output, resultCause: input.resultCause });
}

/**
 * Writes the services and checks that an agent has sent in one command, as far as they fit within the node's
 * limits and the host may register them, and counts those that were refused.
 */
export class LimitedRows {
  /** Number of services and checks that were not written, or of which only the status was written. */
  refused = 0;
  /** Names of the services that were not written because the host may not register them. */
  readonly forbidden = new Set<string>();
  readonly #change: Change<AppliedSelectors & AllowedServices>;
  readonly #node: string;
  readonly #limit: SizeLimit;

  constructor(
    change: Change<AppliedSelectors & AllowedServices>,
    node: string,
    limit: SizeLimit = noSizeLimit,
  ) {
    this.#change = change;
    this.#node = node;
    this.#limit = limit;
  }

  /** Writes the service if it fits. Returns true if the catalog changed. */
  putService(service: OwnService, meta: EventMeta): boolean {
    if (!mayRegister(this.#change.state, this.#node, service.name)) {
      this.forbidden.add(service.name);
      // The agent no longer has the instance that had this id before.
      return removeService(this.#change, this.#node, service.id, meta);
    }
    if (this.#fits(serviceGrowth(this.#change, this.#node, service)))
      return putService(this.#change, this.#node, service, meta);
    this.refused += 1;
    return false;
  }

  /**
   * Writes as much of the check as fits. Returns true if the catalog changed. If only the output had to be
   * shortened, the check does not count as refused. A fleet check that no longer applies to the node is
   * ignored.
   */
  putCheck(input: CheckInput, meta: EventMeta): boolean {
    const change = this.#change;
    if (isRemovedFleetCheck(change.state, fleetCheckOf(input), change.catalog.node(this.#node)!))
      return false;
    const before = change.catalog.check(input.node, input.id);
    const hasSameService = before?.serviceId === input.serviceId && before.serviceName === input.serviceName;
    if (!hasSameService && !mayRegisterCheck(change.state, input))
      return removeCheck(change, input.node, input.id, meta);
    if (before === undefined && this.#isLeftOut(input.serviceId)) {
      this.refused += 1;
      return false;
    }
    // Measure the check as it will be stored: the catalog keeps the old output while the status stays the
    // same.
    const stored = before?.status === input.status ? withOutput(input, before) : input;
    const isBuiltIn = input.id.startsWith(agentPrefix) || input.id === nodeMaintenance;
    const growth = checkGrowth(change, stored);
    const isFitting = this.#fits(growth) || this.#fits(growth, this.#shareOf(input));
    if (isFitting || (isBuiltIn && dataSize(stored) <= builtInBytesMax))
      return putCheck(change, input, meta, 'ofStatus');
    const short = statusOnly(change, input);
    const isOnlyOutput =
      before && this.#fits(checkGrowth(change, withOutput({ ...input, status: before.status }, before)));
    if (short !== undefined && isOnlyOutput)
      return putCheck(change, { ...input, output: short.output }, meta, 'ofStatus');
    this.refused += 1;
    if (short !== undefined) return putCheck(change, short, meta, 'ofStatus');
    // If the check that did not fit was its service's only check, remove the service too. A service without
    // checks would count as passing even while it is down.
    const { node, serviceId } = input;
    return (
      this.#isUnchecked(serviceId) && removeService(change, node, serviceId, { ...meta, Cause: 'limit' })
    );
  }

  /** Replaces the output of a check, if the check has this status and the output fits. */
  putOutput(id: string, result: Pick<CheckInput, 'status' | 'output' | 'resultCause'>): void {
    const before = this.#change.catalog.check(this.#node, id);
    if (before?.status !== result.status) return;
    const input = withOutput(before, result);
    if (this.#fits(checkGrowth(this.#change, input))) writeCheck(this.#change, input);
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

  /**
   * Whether the service is in the catalog but has no check there. A maintenance check does not count, because
   * maintenance may end at any time.
   */
  #isUnchecked(serviceId: string): boolean {
    const { catalog } = this.#change;
    if (isReservedServiceId(serviceId) || catalog.service(this.#node, serviceId) === undefined) return false;
    for (const check of catalog.unsortedChecksOf(this.#node, serviceId))
      if (!isMaintenanceId(check.id)) return false;
    return true;
  }

  #fits(growth: Growth, share = shares.usual): boolean {
    const { rowsMax, bytesMax, servicesMax } = this.#limit;
    return fits(this.#change, this.#node, growth, {
      rowsMax: rowsMax * share,
      bytesMax: bytesMax * share,
      servicesMax,
    });
  }
}

/**
 * Adds the warning check `_agent_size_limit` to the node, and returns its text. `newRows` is the number of
 * rows that the refused write would have added.
 */
export function warnOfSize(change: Change, node: string, limit: SizeLimit, newRows = 1): string {
  const output = sizeWarning(change, node, limit, newRows);
  // If the node already has this warning, keep its text. The warning is a check and counts toward the row
  // limit itself, so a text computed now could blame the row limit when the byte limit was reached.
  if (change.catalog.check(node, builtInChecks.sizeLimit.id) === undefined)
    setWarning(change, node, builtInChecks.sizeLimit, output);
  return output;
}

/** Returns the text that says which size limit the node has reached. */
export function sizeWarning(
  change: Pick<Change, 'catalog'>,
  node: string,
  { rowsMax, bytesMax, servicesMax }: SizeLimit,
  newRows: number,
): string {
  const mebibytes = Number((bytesMax / 1024 / 1024).toFixed(1));
  const { rows, services } = change.catalog.sizeOf(node);
  let reached = `its limit of ${mebibytes} MiB for services and checks (limits.node_max_size)`;
  if (rows + newRows > rowsMax)
    reached = `its limit of ${rowsMax} services and checks (limits.node_max_rows)`;
  else if (services >= servicesMax)
    reached = `its limit of ${servicesMax} services (limits.node_max_services)`;
  return `${node} has reached ${reached}. New ones are not in the catalog, so their problems are not reported. Remove some, or raise the limit on all servers.`;
}

/**
 * Sets the node's warning check `_agent_service_refused`, or removes it if there are no `names` of refused
 * services.
 */
export function warnOfServices(change: Change, node: string, names: Iterable<string>): void {
  setWarning(change, node, builtInChecks.serviceRefused, refusalText(node, names));
}

export const rateWarningBody = z.object({ node: boundedName, output: shortenedText });

/**
 * Sets a node's warning check `_agent_rate_limit` as the leader has proposed, or removes it if the output is
 * ''.
 */
export function applyRateWarning(change: Change, body: z.infer<typeof rateWarningBody>): ApplyResult {
  return setWarning(change, body.node, builtInChecks.rateLimit, body.output) ? {} : unchanged;
}

/**
 * Sets a built-in warning check on the node, or removes it if `output` is ''. Returns true if the catalog
 * changed.
 */
export function setWarning(change: Change, node: string, check: BuiltInCheck, output: string): boolean {
  const meta: EventMeta = { Cause: 'limit' };
  if (output === '') return removeCheck(change, node, check.id, meta);
  if ((change.catalog.node(node)?.state ?? 'left') === 'left') return false;
  return putCheck(change, checkInput(change, node, builtInRow(check, 'warning', output)), meta, 'newest');
}
