/**
 * Runs a check with `once_per_site` while this agent has its lease. The check has a `LocalServices` of its
 * own, without a journal or files, so its thresholds and items follow the rules of all other checks.
 */
import { CheckRunner } from '../../../checks/runner.ts';
import type { SavedCheck } from '../../../checks/saved-check.ts';
import type { OutputLimits } from '../../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../../checks/types/check-type.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { cutToLength, siteCheckLimits } from '../../../proto/schema/limits.ts';
import type { RecheckResult } from '../../../proto/schema/rpc/agents.ts';
import type { Handover, SiteCheckReport } from '../../../proto/schema/rpc/site-checks.ts';
import { withOutput } from '../../../proto/schema/with-output.ts';
import { LocalServices } from '../local-services.ts';
import { LocalState } from '../local-state.ts';
import { Registrations } from '../registrations.ts';
import { reconcileCheckStates } from '../restore-state.ts';

export interface LeasedCheckPorts {
  readonly node: string;
  readonly clock: Clock;
  readonly checkTypes: CheckTypes;
  outputLimits(): OutputLimits;
}

/** Keeps a report with many items within its size limit. A problem stores no more than this either. */
const outputLengthMax = 2_000;
const unsaved = { read: () => undefined, write: () => {}, saved: async () => {} };

export class LeasedCheck {
  readonly definition: CheckDefinition;
  isRunning = true;
  readonly #clock: Clock;
  readonly #state: LocalState;
  readonly #services: LocalServices;
  /** The items that have passed and were removed, until the leader knows that they have passed. */
  readonly #recovered = new Map<string, OwnCheck>();
  #outcome: SiteCheckReport['outcome'] | undefined;
  #expiry: Timer | undefined;

  constructor(
    ports: LeasedCheckPorts,
    definition: CheckDefinition,
    handover: Handover,
    afterRun: () => void,
  ) {
    const { node, clock, checkTypes } = ports;
    const { id } = definition;
    const rows = { services: [], checks: handover.checks };
    const saved = reconcileCheckStates([], rows, clock.wallMs()).map((each) =>
      each.id === id ? { ...each, memory: parseMemory(handover.memory) } : each,
    );
    this.definition = definition;
    this.#clock = clock;
    this.#state = new LocalState({ wallMs: () => clock.wallMs(), record: () => {} }, rows);
    this.#state.onStatusChange(({ check, to }) => {
      if (to === 'passing' && check.id !== id) this.#recovered.set(check.id, check);
      else this.#recovered.delete(check.id);
    });
    this.#services = new LocalServices({
      node,
      clock,
      state: this.#state,
      registrations: new Registrations(unsaved),
      maintenance: unsaved,
      onDropped: () => {},
      onOverride: () => {},
      onServiceRemoved: () => {},
      isOutage: async () => false,
      makeRunner: (onChange, onRun) =>
        new CheckRunner({
          node,
          clock,
          checkTypes,
          onChange,
          onRun: (report) => {
            onRun(report);
            if (report.definition.id !== id) return;
            const { items, status, isInconclusive } = report.result;
            if (items !== undefined || (status === 'passing' && !isInconclusive)) this.#outcome = 'worked';
            else this.#outcome = this.#state.check(id)?.status === 'passing' ? 'undecided' : 'failed';
            afterRun();
          },
        }),
    });
    this.#services.runner.setOutputLimits(ports.outputLimits());
    this.#services.runner.restore(saved);
    const checks = [{ ...definition, oncePerSite: false }];
    this.#services.apply({ services: [], checks, enableScriptChecks: false });
  }

  /** Returns undefined until the first run has ended. */
  report(): SiteCheckReport | undefined {
    if (this.#outcome === undefined) return undefined;
    const { id } = this.definition;
    const { runner } = this.#services;
    const current = (row: OwnCheck) => {
      const view = runner.view(row.id);
      const { output, resultCause } = view?.result === row.status ? view : row;
      return withOutput(
        { ...row, status: view?.status ?? 'passing' },
        { output: cutToLength(output, outputLengthMax), resultCause },
      );
    };
    const items = [...this.#state.ownChecks().filter((row) => row.id !== id), ...this.#recovered.values()];
    const memory = JSON.stringify(runner.save().find((each) => each.id === id)?.memory ?? []);
    return {
      check: current(this.#state.check(id)!),
      items: items.slice(0, siteCheckLimits.itemsMax).map(current),
      outcome: this.#outcome,
      memory: memory.length <= siteCheckLimits.memoryLengthMax ? memory : '',
    };
  }

  /** Call this when the leader has accepted a request that was sent at `sentMs` with this report. */
  renew(sentMs: number, report: SiteCheckReport | undefined): void {
    for (const { id, status } of report?.items ?? []) if (status === 'passing') this.#recovered.delete(id);
    const leftMs = sentMs + siteCheckLimits.leaseMs - this.#clock.nowMs();
    this.#expiry?.cancel();
    this.#expiry = this.#clock.after(Math.max(0, leftMs), () => void this.stop());
  }

  recheck(id: string, request: number): RecheckResult | null {
    return this.#services.running.recheck(id, request);
  }

  stop(): Promise<void> {
    this.isRunning = false;
    this.#expiry?.cancel();
    return this.#services.stop();
  }
}

/** The text comes from another host. A check can also start without its memory. */
function parseMemory(text: string): NonNullable<SavedCheck['memory']> {
  try {
    return [...new Map<string, unknown>(JSON.parse(text))];
  } catch {
    return [];
  }
}
