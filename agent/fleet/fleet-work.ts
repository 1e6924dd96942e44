/**
 * Keeps the fleet checks and targets of this agent as the servers have them. A stream from its server says when they may have changed,
 * and the leader then sends them. They are stored, so that they also run without servers and after a restart.
 */

import type { RunReport } from '../../checks/reports.ts';
import type { OutputLimits } from '../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../checks/types/check-type.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { FleetPolicy } from '../../proto/schema/fleet-rights.ts';
import type { AgentIdentity } from '../../proto/schema/journal.ts';
import type { AgentWork } from '../../proto/schema/rpc/fleet.ts';
import { Backoff } from '../../proto/tasks.ts';
import { makeUuid } from '../../proto/text/uuid.ts';
import type { StoredValue } from '../local/registrations.ts';
import { admit } from './admit.ts';
import { type TargetCheck, TargetChecks } from './target-checks.ts';

/** The server of this agent may fall behind without the stream noticing. */
const refreshMs = 5 * 60_000;
/** After an error; doubled each time. A new connection ends the wait. */
const retryMsMin = 250;
const retryMsMax = 5_000;

interface StoredWork extends AgentWork {
  readonly digest: string;
}

export interface FleetWorkPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly identity: AgentIdentity;
  readonly policy: FleetPolicy;
  readonly checkTypes: CheckTypes;
  readonly stored: StoredValue<StoredWork>;
  /** Not called before `start`. */
  rpc(): Rpc;
  /** For the runs of the checks of targets. */
  onRun(report: RunReport): void;
  outputLimits(): OutputLimits;
  setFleetChecks(checks: readonly CheckDefinition[]): void;
}

interface Admitted {
  readonly checks: readonly CheckDefinition[];
  readonly targets: readonly TargetCheck[];
}

const noWork: StoredWork = { digest: '', checks: [], targets: [] };

export class FleetWork {
  readonly #ports: FleetWorkPorts;
  readonly #targets: TargetChecks;
  readonly #stopping = new AbortController();
  readonly #wanted: Notifier;
  #admitted: Admitted;
  /** Ends the current stream, or the wait for the next one. */
  #stream = new AbortController();
  /** Of the last answer of the leader. */
  #index = 0;
  #mustFetch = false;
  #mustAdmit = false;

  private constructor(ports: FleetWorkPorts, admitted: Admitted) {
    const { identity, clock, random, checkTypes, rpc, onRun } = ports;
    this.#ports = ports;
    this.#admitted = admitted;
    this.#wanted = new Notifier(clock);
    const onIndex = (index: number) => {
      if (index > this.#index) this.#fetchSoon();
    };
    const { node, nodeId } = identity;
    this.#targets = new TargetChecks({
      node,
      nodeId,
      runId: makeUuid(random),
      clock,
      checkTypes,
      rpc,
      onIndex,
      onRun,
    });
  }

  static async open(ports: FleetWorkPorts): Promise<FleetWork> {
    return new FleetWork(ports, await admitAll(ports.stored.read() ?? noWork, ports.policy));
  }

  /** For the start of the local checks, which would otherwise remove these and their results. */
  get fleetChecks(): readonly CheckDefinition[] {
    return this.#admitted.checks;
  }

  start(): void {
    const { signal } = this.#stopping;
    this.#targets.set(this.#admitted.targets, this.#ports.outputLimits());
    void this.#targets.report(signal);
    void this.#watch(signal);
    void this.#update(signal);
  }

  /** The stream moves to the new server. */
  onConnected(): void {
    this.#stream.abort();
  }

  /** Resolves the references again. */
  reload(): void {
    this.#mustAdmit = true;
    this.#wanted.notify();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#stream.abort();
    await this.#targets.runner.stop();
  }

  #fetchSoon(): void {
    this.#mustFetch = true;
    this.#wanted.notify();
  }

  async #watch(stopping: AbortSignal): Promise<void> {
    const { identity, rpc } = this.#ports;
    const agent = { node: identity.node, nodeId: identity.nodeId };
    const backoff = this.#newBackoff();
    while (!stopping.aborted) {
      this.#stream = new AbortController();
      const { signal } = this.#stream;
      try {
        for await (const _ of rpc().stream('fleet.indexes', agent, { signal })) {
          backoff.reset();
          this.#fetchSoon();
        }
      } catch (error) {
        if (!isExpected(error) && !signal.aborted) throw error;
      }
      await sleep(this.#ports.clock, backoff.nextMs(), signal);
    }
  }

  async #update(signal: AbortSignal): Promise<void> {
    const { logger } = this.#ports;
    const backoff = this.#newBackoff();
    while (!signal.aborted) {
      if (this.#mustAdmit) await this.#admit();
      else if (!this.#mustFetch) await this.#waitForChange(signal);
      else {
        try {
          await this.#fetch();
          backoff.reset();
        } catch (error) {
          if (!isExpected(error)) throw error;
          // Anti-entropy reports when the servers do not answer.
          const level = error.code === 'PROTOCOL' && backoff.failures === 0 ? 'warn' : 'debug';
          logger[level](`cannot get the fleet checks and targets of this agent: ${error.message}`);
          this.#mustFetch = true;
          await this.#wanted.wait(backoff.nextMs(), signal);
        }
      }
    }
  }

  async #waitForChange(signal: AbortSignal): Promise<void> {
    await this.#wanted.wait(refreshMs, signal);
    this.#mustFetch ||= !this.#mustAdmit;
  }

  async #fetch(): Promise<void> {
    const { identity, rpc, stored, logger } = this.#ports;
    const { node, nodeId, meta } = identity;
    this.#mustFetch = false;
    const known = stored.read()?.digest ?? '';
    const { index, digest, work } = await rpc().call('fleet.work', { node, nodeId, meta, digest: known });
    this.#index = index;
    if (work === null || this.#stopping.signal.aborted) return;
    stored.write({ digest, ...work });
    logger.info(
      `this agent now has ${work.checks.length} fleet check(s) and ${work.targets.length} target(s)`,
    );
    this.#mustAdmit = true;
  }

  async #admit(): Promise<void> {
    const { stored, policy, setFleetChecks, outputLimits } = this.#ports;
    this.#mustAdmit = false;
    this.#admitted = await admitAll(stored.read() ?? noWork, policy);
    if (this.#stopping.signal.aborted) return;
    setFleetChecks(this.#admitted.checks);
    this.#targets.set(this.#admitted.targets, outputLimits());
  }

  #newBackoff(): Backoff {
    return new Backoff({ firstMs: retryMsMin, maxMs: retryMsMax, random: this.#ports.random });
  }
}

async function admitAll(work: AgentWork, policy: FleetPolicy): Promise<Admitted> {
  const checks: CheckDefinition[] = [];
  for (const check of work.checks) checks.push(await admit(check, policy));
  const targets: TargetCheck[] = [];
  for (const { name: target, revision, checks: own } of work.targets) {
    for (const check of own) targets.push({ target, revision, definition: await admit(check, policy) });
  }
  return { checks, targets };
}
