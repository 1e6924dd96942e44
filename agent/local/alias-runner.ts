/** Passes the results of the alias checks for this node to the runner, as far as their tokens may read them. */
import type { CheckRunner } from '../../checks/runner.ts';
import type { CheckResult } from '../../checks/types/check-type.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import { AliasAccess, type AliasAccessHost } from './alias-access.ts';
import { LocalAliases } from './alias-checks.ts';
import type { LocalState } from './local-state.ts';
import type { Registrations } from './registrations.ts';

export interface AliasRunnerPorts {
  readonly node: string;
  readonly clock: Clock;
  readonly state: LocalState;
  readonly registrations: Registrations;
  /** Resolves the token of an alias check to its permissions. Undefined while access control is off. */
  readonly accessOf?: AliasAccessHost['accessOf'] | undefined;
}

export class AliasRunner {
  readonly #ports: AliasRunnerPorts;
  readonly #runner: CheckRunner;
  readonly results = new LocalAliases((id, result) => this.#receive(id, result));
  readonly #access: AliasAccess | null;

  constructor(ports: AliasRunnerPorts, runner: CheckRunner) {
    this.#ports = ports;
    this.#runner = runner;
    const { node, clock, state, accessOf } = ports;
    const report = this.#setStatus.bind(this);
    this.#access = accessOf === undefined ? null : new AliasAccess({ node, clock, accessOf, report });
    state.subscribeToChecks((id, check) => this.results.receive(id, check));
  }

  /** Call this for each check that is added or replaced, and without `spec` for one that is removed. */
  define(id: string, spec?: CheckDefinition['spec']): void {
    const isLocalAlias = spec?.type === 'alias' && (spec.node === '' || spec.node === this.#ports.node);
    this.#access?.cancel(id);
    this.results.define(id, isLocalAlias ? spec : null);
  }

  stop(): void {
    this.#access?.stop();
  }

  #receive(id: string, result: CheckResult): void {
    const { registrations } = this.#ports;
    const token = registrations.tokenOf(id);
    if (this.#access === null || token === undefined) {
      this.#setStatus(id, result);
      return;
    }
    const { spec } = registrations.check(id)!;
    const serviceName = spec.type === 'alias' ? registrations.service(spec.service)?.name : undefined;
    this.#access.update(id, { token, serviceName, result });
  }

  #setStatus(id: string, { status, output, resultCause }: CheckResult): void {
    const now = this.#runner.view(id);
    if (now === undefined || (now.result === status && now.output === output)) return;
    this.#runner.setStatus(id, status, output, 'check', resultCause);
  }
}
