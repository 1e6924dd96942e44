/**
 * Holds this host's services and checks as they should appear in the catalog. Each change is appended to the
 * journal, the on-disk queue of changes to send to the servers. A result with the same status does not count
 * as a change, even if its output differs; `failure-outputs.ts` has the exception.
 */

import { isDeepStrictEqual } from 'node:util';
import type { StatusChange } from '../../checks/reports.ts';
import { assert } from '../../proto/assert.ts';
import type { OwnCheck, OwnService } from '../../proto/schema/catalog.ts';
import type { CheckCause } from '../../proto/schema/check-cause.ts';
import type { JournalDraft } from '../../proto/schema/journal.ts';
import { cutToLength } from '../../proto/schema/limits.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';
import type { StatusCause, StatusTransition } from '../../proto/schema/status-transition.ts';
import { withOutput } from '../../proto/schema/with-output.ts';

export interface LocalStatePorts {
  /** The current time in Unix milliseconds. */
  wallMs(): number;
  /** Appends a change to the journal, the on-disk queue of changes to send to the servers. */
  record(draft: JournalDraft): void;
}

/**
 * This host's services and checks as saved on disk. After a restart, the agent only reports to the servers
 * what differs from this saved state.
 */
export interface PersistedRows {
  readonly services: readonly OwnService[];
  readonly checks: readonly OwnCheck[];
  /**
   * Identifies the newest change that these services and checks include: the id of the journal (the queue of
   * changes for the servers), and the change's revision in that journal. Unset if there is no such change.
   */
  readonly journalId?: string;
  readonly revision?: number;
  /** The `AgentHost.bootId` of the agent that saved them. */
  readonly bootId?: string;
}

/** Called after a check has changed. `check` is undefined if the check was removed. */
export type CheckListener = (id: string, check: OwnCheck | undefined) => void;

export class LocalState {
  readonly #ports: LocalStatePorts;
  readonly #services = new Map<string, OwnService>();
  readonly #checks = new Map<string, OwnCheck>();
  /** The check ids of each service, keyed by service id. The key '' holds the node-level checks. */
  readonly #ofService = new Map<string, Set<string>>();
  readonly #statusListeners = new Set<(change: StatusTransition) => void>();
  readonly #checkListeners = new Set<CheckListener>();

  constructor(ports: LocalStatePorts, saved: PersistedRows = { services: [], checks: [] }) {
    this.#ports = ports;
    for (const service of saved.services) this.#services.set(service.id, service);
    for (const check of saved.checks) this.#setCheck(check);
  }

  ownServices(): readonly OwnService[] {
    return [...this.#services.values()];
  }

  ownChecks(): readonly OwnCheck[] {
    return [...this.#checks.values()];
  }

  service(id: string): OwnService | undefined {
    return this.#services.get(id);
  }

  check(id: string): OwnCheck | undefined {
    return this.#checks.get(id);
  }

  checksOf(serviceId: string): readonly OwnCheck[] {
    return [...(this.#ofService.get(serviceId) ?? [])].map((id) => this.#checks.get(id)!);
  }

  putService(service: OwnService): void {
    if (isDeepStrictEqual(this.#services.get(service.id), service)) return;
    this.#services.set(service.id, service);
    this.#record({ kind: 'service.put', service });
  }

  /**
   * Removes a service and its checks. Only the removal of the service is reported to the servers, because
   * they remove the checks along with the service.
   */
  removeService(id: string): void {
    if (!this.#services.delete(id)) return;
    const checks = this.checksOf(id);
    for (const check of checks) this.#deleteCheck(check.id);
    this.#record({ kind: 'service.remove', service: id });
    for (const check of checks) this.#notifyCheckListeners(check.id);
  }

  /** Adds or replaces a check. A known check keeps its status and output. `accessorId` is the token that starts a maintenance. */
  putCheck(given: OwnCheck, accessorId?: string): void {
    // Truncate long notes as the servers do. Otherwise anti-entropy would find a difference in every
    // comparison.
    const check = { ...given, notes: cutToLength(given.notes) };
    const before = this.#checks.get(check.id);
    const next = before === undefined ? check : withOutput({ ...check, status: before.status }, before);
    if (isDeepStrictEqual(before, next)) return;
    this.#setCheck(next);
    this.#record({ kind: 'check.put', check: next, ...(accessorId && { accessorId }) });
    this.#notifyCheckListeners(next.id);
  }

  removeCheck(id: string, accessorId?: string): void {
    if (!this.#deleteCheck(id)) return;
    this.#record({ kind: 'check.remove', check: id, ...(accessorId && { accessorId }) });
    this.#notifyCheckListeners(id);
  }

  changeStatus(
    id: string,
    status: CheckStatus,
    output: string,
    cause: StatusCause,
    { sinceRestartMs, resultCause }: Pick<StatusChange, 'sinceRestartMs' | 'resultCause'> = {},
  ): void {
    const before = this.#checks.get(id);
    assert(before !== undefined, `the check ${id} exists`);
    if (before.status === status) return;
    const check = withOutput({ ...before, status }, { output, resultCause });
    this.#checks.set(id, check);
    const serviceName = this.#services.get(check.serviceId)?.name ?? '';
    const owner = check.serviceId === '' ? {} : { service: { id: check.serviceId, name: serviceName } };
    const restart = sinceRestartMs !== undefined && { sinceRestartMs };
    const defined = Object.keys(check.definition).length > 0 && { definition: check.definition };
    this.#record({
      kind: 'check.status',
      check: id,
      ...owner,
      ...defined,
      status,
      output: cutToLength(output),
      ...(resultCause && { resultCause }),
      cause,
      ...restart,
    });
    const observedAtWallMs = this.#ports.wallMs();
    const change = { check, serviceName, from: before.status, to: status, output, cause, observedAtWallMs };
    for (const listener of this.#statusListeners) listener(change);
    this.#notifyCheckListeners(id);
  }

  /** Replaces the output of a check that keeps its `status`. The servers write no event for that. */
  changeOutput(id: string, status: CheckStatus, output: string, resultCause?: CheckCause): void {
    const before = this.#checks.get(id);
    assert(before?.status === status, `the check ${id} is ${status}`);
    this.#checks.set(id, withOutput(before, { output, resultCause }));
    this.#record({
      kind: 'check.output',
      check: id,
      status,
      output: cutToLength(output),
      ...(resultCause && { resultCause }),
    });
    this.#notifyCheckListeners(id);
  }

  /** Has the servers write the event `repair.started` or `repair.ended`. */
  recordRepair(id: string, step: 'started' | 'ended', text: string): void {
    const { status = 'passing', output = '', resultCause } = this.#checks.get(id) ?? {};
    this.#record({
      kind: 'check.output',
      check: id,
      status: status as CheckStatus,
      output: cutToLength(output),
      ...(resultCause && { resultCause }),
      repair: { step, text },
    });
  }

  /** Subscribes to status changes, and returns a function that unsubscribes. */
  onStatusChange(listener: (change: StatusTransition) => void): () => void {
    this.#statusListeners.add(listener);
    return () => this.#statusListeners.delete(listener);
  }

  /** Calls `listener` once for every existing check, and then whenever a check changes. */
  subscribeToChecks(listener: CheckListener): void {
    this.#checkListeners.add(listener);
    for (const [id, check] of this.#checks) listener(id, check);
  }

  #notifyCheckListeners(id: string): void {
    for (const listener of this.#checkListeners) listener(id, this.#checks.get(id));
  }

  #deleteCheck(id: string): boolean {
    const check = this.#checks.get(id);
    if (check === undefined) return false;
    const ids = this.#ofService.get(check.serviceId)!;
    ids.delete(id);
    if (ids.size === 0) this.#ofService.delete(check.serviceId);
    return this.#checks.delete(id);
  }

  #setCheck(check: OwnCheck): void {
    const before = this.#checks.get(check.id);
    if (before !== undefined && before.serviceId !== check.serviceId) this.#deleteCheck(check.id);
    this.#checks.set(check.id, check);
    const ids = this.#ofService.get(check.serviceId);
    if (ids === undefined) this.#ofService.set(check.serviceId, new Set([check.id]));
    else ids.add(check.id);
  }

  #record(draft: WithoutTime<JournalDraft>): void {
    this.#ports.record({ ...draft, observedAtWallMs: this.#ports.wallMs() });
  }
}

type WithoutTime<Draft> = Draft extends unknown ? Omit<Draft, 'observedAtWallMs'> : never;
