/**
 * Makes one message of a program that fails. The program's own check names its unit, ports and sockets in the
 * label `covers`. When one of these fails, or a check or service at such a port, the program's check runs at
 * once. The failure depends on that check until a run passes, so a healthy program delays no message.
 */
import type { RunReport } from '../../checks/reports.ts';
import type { CheckRunner } from '../../checks/runner.ts';
import type { Dependency } from '../../proto/schema/check-labels.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { connectsTo, isHere, programOf } from './listener-dependencies.ts';
import type { LocalState } from './local-state.ts';

export interface ProgramChecksPorts {
  readonly node: string;
  readonly state: Pick<LocalState, 'ownChecks' | 'service'>;
  readonly runner: CheckRunner;
  /** Updates the definition of a check that the agent reports to the servers. */
  putRow(definition: CheckDefinition): void;
}

/** The servers accept 64 entries of `depends_on`. */
const dependenciesMax = 64;

export class ProgramChecks {
  readonly #ports: ProgramChecksPorts;
  /** The checks of programs, by id. */
  readonly #roots = new Map<string, CheckDefinition>();
  /** The ids of those that were asked for a run, and have no result yet. */
  readonly #asked = new Set<string>();

  constructor(ports: ProgramChecksPorts) {
    this.#ports = ports;
  }

  define(definition: CheckDefinition): void {
    if (programOf(definition).length > 0) this.#roots.set(definition.id, definition);
    else this.remove(definition.id);
  }

  remove(id: string): void {
    this.#roots.delete(id);
  }

  /** Call this before a failure is reported, so that the servers never see it without its dependency. */
  beforeFailure(definition: CheckDefinition): void {
    const { runner, putRow } = this.#ports;
    const roots = this.#rootsOf(definition);
    for (const id of roots) {
      // Further runs would reach `failures_before_critical` sooner than `retry_interval` allows.
      if (this.#isInDoubt(id)) continue;
      this.#asked.add(id);
      void runner.runNow(id).then(() => this.#asked.delete(id) && this.update());
    }
    if (roots.length > 0) putRow(definition);
  }

  receive({ definition }: RunReport): void {
    if (this.#roots.has(definition.id)) this.update();
  }

  /** Brings the dependencies of all failing checks up to date. */
  update(): void {
    const { state, runner, putRow } = this.#ports;
    for (const { id, status } of state.ownChecks()) {
      const definition = status === 'passing' ? undefined : runner.view(id)?.definition;
      if (definition !== undefined && this.#rootsOf(definition).length > 0) putRow(definition);
    }
  }

  /** Returns the check with the dependencies that it has now. They name this node: see `detectionMsOf`. */
  withDependencies(definition: CheckDefinition): CheckDefinition {
    const added = this.#rootsOf(definition)
      .filter((id) => this.#isInDoubt(id))
      .map((check): Dependency => ({ node: this.#ports.node, service: '', check }));
    if (added.length === 0) return definition;
    return {
      ...definition,
      dependsOn: [...(definition.dependsOn ?? []), ...added].slice(0, dependenciesMax),
    };
  }

  /** A check that cannot run, as without its client, says nothing about the program. */
  #isInDoubt(id: string): boolean {
    const view = this.#ports.runner.view(id);
    return this.#asked.has(id) || (view?.result === 'critical' && !view.lastResult?.cannotCheck);
  }

  /** Returns the ids of the checks of the programs that this check needs. */
  #rootsOf({ id, itemOf, spec, serviceId }: CheckDefinition): string[] {
    if (this.#roots.size === 0 || this.#roots.has(id)) return [];
    const service = this.#ports.state.service(serviceId);
    const unit = spec.type === 'os_service' ? spec.unit : '';
    const needs = (name: string) => {
      if (itemOf !== undefined) return id === `${itemOf}:${name}`;
      if (name === unit || name === `${unit}.service` || connectsTo(spec, name)) return true;
      return name === `${service?.port}` && isHere(service?.address || 'localhost');
    };
    return [...this.#roots.values()].filter((root) => programOf(root).some(needs)).map((root) => root.id);
  }
}
