/**
 * Keeps the checks that `rollcall apply` has assigned to this agent in sync with the servers. These are fleet
 * checks, which check this host, and the checks of targets, which are hosts or URLs without an agent. An RPC
 * stream from the agent's server announces when the checks may have changed, and the agent then fetches them
 * from the leader. They are saved on disk, so that they keep running without servers and after a restart.
 */

import type { CheckView, RunReport } from '../../../checks/reports.ts';
import type { OutputLimits } from '../../../checks/scheduled-check.ts';
import type { CheckTypes } from '../../../checks/types/check-type.ts';
import { isExpected } from '../../../proto/errors.ts';
import { makeUuid } from '../../../proto/parse/uuid.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random, StoredValue } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { RecheckResult, TestedCheck, TestResult } from '../../../proto/schema/rpc/agents.ts';
import type { AgentWork } from '../../../proto/schema/rpc/applied.ts';
import { type DefinitionChange, diffDefinitions } from '../../config/reload/config-diff.ts';
import { filesNamedIn } from '../../config/reload/secret-files.ts';
import { admit, admitTarget } from './admit.ts';
import type { HostPolicy } from './host-policy.ts';
import { type SlowLink, type TargetCheck, TargetChecks } from './target-checks.ts';
import { testChecks } from './test-runs.ts';

/**
 * How often the agent fetches its checks from the leader even if its server has announced no change, because
 * that server may fall behind unnoticed.
 */
const refreshMs = 5 * 60_000;
/**
 * Delay before retrying after an error, doubled each time up to the maximum. A new connection to a server
 * ends the wait.
 */
const retryMsMin = 250;
const retryMsMax = 5_000;

export interface StoredWork extends AgentWork {
  readonly digest: string;
}

export interface AppliedWorkPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly identity: AgentIdentity;
  readonly policy: HostPolicy;
  readonly checkTypes: CheckTypes;
  readonly stored: StoredValue<StoredWork>;
  /** Returns the connection to the servers. It is not called before `start`. */
  rpc(): Rpc;
  /**
   * Called after each run of a check of a target (a host or URL without an agent, which this agent checks).
   */
  onRun(report: RunReport): void;
  outputLimits(): OutputLimits;
  setFleetChecks(checks: readonly CheckDefinition[]): void;
}

interface Admitted {
  readonly checks: readonly CheckDefinition[];
  readonly targets: readonly TargetCheck[];
  readonly secretFiles: readonly string[];
}

const noWork: StoredWork = { digest: '', checks: [], targets: [] };

export class AppliedWork {
  readonly #ports: AppliedWorkPorts;
  readonly #targets: TargetChecks;
  readonly #stopping = new AbortController();
  readonly #wanted: Notifier;
  #admitted: Admitted;
  /**
   * Aborts the RPC stream that announces changes to this agent's checks, or the wait before that stream is
   * opened again.
   */
  #stream = new AbortController();
  /**
   * Version of this agent's assigned checks, as the leader last returned it from `fleet.work`. A higher index
   * means that the checks may have changed.
   */
  #index = 0;
  #hasMoved = false;
  #mustFetch = false;
  /** Counts the calls of `#admit`, so that a slow one does not replace the result of a later one. */
  #admissions = 0;

  private constructor(ports: AppliedWorkPorts, admitted: Admitted) {
    const { identity, clock, random } = ports;
    this.#ports = ports;
    this.#admitted = admitted;
    this.#wanted = new Notifier(clock);
    const onIndex = (index: number) => {
      if (index > this.#index) this.#fetchSoon();
    };
    const { node, nodeId } = identity;
    this.#targets = new TargetChecks({ ...ports, node, nodeId, runId: makeUuid(random), onIndex });
  }

  static async open(ports: AppliedWorkPorts): Promise<AppliedWork> {
    return new AppliedWork(ports, await admitAll(ports.stored.read() ?? noWork, ports.policy));
  }

  /**
   * The checks that `rollcall apply` has defined for this host. `LocalServices` needs them at startup, or it
   * would take their saved entries for obsolete and remove them along with their results.
   */
  get fleetChecks(): readonly CheckDefinition[] {
    return this.#admitted.checks;
  }

  /** Returns the state of a check that this agent runs for a target. `id` comes from `targetCheckId`. */
  targetCheck(id: string): CheckView | undefined {
    return this.#targets.runner.view(id);
  }

  /** See `CheckRunner.recheck`. `id` comes from `targetCheckId`. */
  recheck(id: string, request: number): RecheckResult | null {
    return this.#targets.runner.recheck(id, request);
  }

  /** Runs checks that are not saved yet. */
  test(checks: readonly TestedCheck[]): Promise<TestResult[]> {
    return testChecks(this.#ports, checks);
  }

  start(slowLink?: SlowLink): void {
    const { signal } = this.#stopping;
    this.#targets.set(this.#admitted.targets, this.#ports.outputLimits());
    void this.#targets.report(signal, slowLink);
    void this.#watch(signal);
    void this.#update(signal);
  }

  /**
   * Reopens the RPC stream that announces changes, so that it uses the new server. Call it after connecting
   * to a server. After a planned move, the agent fetches its checks only if they may have changed.
   */
  onConnected(isMove: boolean): void {
    this.#hasMoved = isMove;
    this.#stream.abort();
  }

  /** The files that the checks refer to. */
  get secretFiles(): readonly string[] {
    return this.#admitted.secretFiles;
  }

  /** Resolves the `${…}` references in the checks again, and returns the checks that this has changed. */
  async reload(): Promise<DefinitionChange[]> {
    const listed = ({ checks, targets }: Admitted) => ({
      services: [],
      checks: [
        ...checks,
        ...targets.map(({ target, definition }) => ({
          ...definition,
          id: targetCheckId(target, definition.id),
        })),
      ],
    });
    const before = this.#admitted;
    await this.#admit();
    return diffDefinitions(listed(before), listed(this.#admitted));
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
        for await (const { index } of rpc().stream('fleet.indexes', agent, { signal })) {
          backoff.reset();
          if (!this.#hasMoved || index > this.#index) this.#fetchSoon();
          this.#hasMoved = false;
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
      if (!this.#mustFetch) await this.#waitForChange(signal);
      else {
        try {
          await this.#fetch();
          backoff.reset();
        } catch (error) {
          if (!isExpected(error)) throw error;
          // Only warn about protocol errors. Anti-entropy already warns when the servers do not answer.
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
    this.#mustFetch = true;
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
    await this.#admit();
  }

  async #admit(): Promise<void> {
    const { stored, policy, setFleetChecks, outputLimits } = this.#ports;
    const admission = ++this.#admissions;
    const admitted = await admitAll(stored.read() ?? noWork, policy);
    if (this.#stopping.signal.aborted || admission !== this.#admissions) return;
    this.#admitted = admitted;
    setFleetChecks(this.#admitted.checks);
    this.#targets.set(this.#admitted.targets, outputLimits());
  }

  #newBackoff(): Backoff {
    return new Backoff({ firstMs: retryMsMin, maxMs: retryMsMax, random: this.#ports.random });
  }
}

async function admitAll(work: AgentWork, policy: HostPolicy): Promise<Admitted> {
  const checks: CheckDefinition[] = [];
  for (const check of work.checks) checks.push(await admit(check, policy));
  const targets: TargetCheck[] = [];
  for (const { name: target, revision, checks: own } of work.targets) {
    for (const definition of await admitTarget(own, policy)) targets.push({ target, revision, definition });
  }
  const sources = [...work.checks, ...work.targets.flatMap((target) => target.checks)].map(
    ({ source }) => source,
  );
  return { checks, targets, secretFiles: policy.allow.includes('file') ? filesNamedIn(sources.join()) : [] };
}
