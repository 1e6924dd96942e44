/**
 * Keeps asking the leader whether this agent should run its checks with `once_per_site`, and reports the
 * results of those that it runs. `server/leader/site-checks/leases.ts` decides.
 */

import { fingerprintOf } from '../../../checks/saved-check.ts';
import { type ErrorCode, isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import { withLabels } from '../../../proto/schema/check-labels.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { siteCheckLimits } from '../../../proto/schema/limits.ts';
import type { RecheckResult } from '../../../proto/schema/rpc/agents.ts';
import type { LocalState } from '../local-state.ts';
import { LeasedCheck, type LeasedCheckPorts } from './leased-check.ts';

export interface SiteChecksPorts extends LeasedCheckPorts {
  readonly nodeId: string;
  readonly logger: Logger;
  /** The checks of this host, which show a refusal of the servers. */
  readonly state: LocalState;
  definitions(): readonly CheckDefinition[];
  rpc(): Rpc;
}

const retryMs = 3_000;
/** The errors that do not end by themselves. */
const refusals: readonly ErrorCode[] = ['BAD_REQUEST', 'TOO_LARGE'];

export class SiteChecks {
  readonly #ports: SiteChecksPorts;
  readonly #stopping = new AbortController();
  readonly #runs: Notifier;
  /** By id. A check whose lease has expired stays, because a new leader does not have its memory. */
  readonly #leased = new Map<string, LeasedCheck>();
  /** The ids of the checks that the servers refuse. */
  readonly #refused = new Set<string>();

  constructor(ports: SiteChecksPorts) {
    this.#ports = ports;
    this.#runs = new Notifier(ports.clock);
  }

  /** Resolves after `stop`. */
  async run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const definitions = this.#ports.definitions();
      this.#dropOutdated(definitions);
      const answered = await Promise.all(definitions.map((definition) => this.#tryToAsk(definition)));
      await this.#runs.wait(answered.includes(false) ? retryMs : siteCheckLimits.askMs, signal);
    }
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([...this.#leased.values()].map((check) => check.stop()));
  }

  /** See `CheckRunner.recheck`. */
  recheck(id: string, request: number): RecheckResult | null {
    const running = [...this.#leased.values()].filter(({ isRunning }) => isRunning);
    return running.map((check) => check.recheck(id, request)).find(Boolean) ?? null;
  }

  #dropOutdated(definitions: readonly CheckDefinition[]): void {
    const current = definitions.map(fingerprintOf);
    for (const [id, check] of this.#leased)
      if (!current.includes(fingerprintOf(check.definition))) this.#drop(id);
    for (const id of this.#refused) if (!definitions.some((each) => each.id === id)) this.#endWarning(id);
  }

  /** Resolves with whether the servers have answered. */
  async #tryToAsk(definition: CheckDefinition): Promise<boolean> {
    try {
      await this.#ask(definition);
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (!refusals.includes(error.code) || this.#stopping.signal.aborted) return false;
      this.#warn(definition, error.message);
    }
    return true;
  }

  async #ask(definition: CheckDefinition): Promise<void> {
    const { node, nodeId, clock, rpc, logger } = this.#ports;
    const { id } = definition;
    const before = this.#leased.get(id);
    const [isRunning, report] = [before?.isRunning ?? false, before?.report()];
    const sentMs = clock.nowMs();
    const params = { node, nodeId, check: id, isRunning, ...(isRunning && report && { report }) };
    const { isHolder, handover } = await rpc().call('site.lease', params);
    if (this.#stopping.signal.aborted) return;
    this.#endWarning(id);
    if (!isHolder) this.#drop(id);
    if (handover !== undefined) {
      logger.info(`this agent now runs the check ${id} for its site`);
      const start = { ...handover, memory: handover.memory || (report?.memory ?? '') };
      this.#leased.set(id, new LeasedCheck(this.#ports, definition, start, () => this.#runs.notify()));
    }
    this.#leased.get(id)?.renew(sentMs, report);
  }

  #drop(id: string): void {
    const check = this.#leased.get(id);
    if (check === undefined) return;
    const report = check.report();
    const reason = report?.outcome === 'failed' ? `, because it fails here: ${report.check.output}` : '';
    this.#ports.logger.info(`this agent no longer runs the check ${id} for its site${reason}`);
    void check.stop();
    this.#leased.delete(id);
  }

  #warn(check: CheckDefinition, reason: string): void {
    const { id, name, notes } = check;
    const row = { id: `${id}:refused`, name, notes, serviceId: '', type: 'refused', status: 'warning' };
    const definition = withLabels({ ...check, affectsDiscovery: false });
    this.#refused.add(id);
    const { state } = this.#ports;
    const output = `This check is not run: ${reason}.`;
    state.putCheck({ ...row, definition, output });
    const shown = state.check(row.id);
    if (shown?.status === 'warning' && shown.output !== output) state.changeOutput(row.id, 'warning', output);
  }

  #endWarning(id: string): void {
    if (this.#refused.delete(id)) this.#ports.state.removeCheck(`${id}:refused`);
  }
}
