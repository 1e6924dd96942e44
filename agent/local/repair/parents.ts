/**
 * Finds the parent in `depends_on` because of which a restart cannot help. The agent judges the parents on its own
 * host, because it knows their results first, and also without a server. The servers judge the others.
 */
import type { CheckRunner } from '../../../checks/runner.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { affectsDiscovery, coveredBy, type Dependency } from '../../../proto/schema/check-labels.ts';
import {
  restartedChecksMax,
  sameFailureMs,
  serviceMaintenancePrefix,
} from '../../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { ParentsVerdict } from '../../../proto/schema/rpc/parents.ts';
import type { LocalState } from '../local-state.ts';

interface Host {
  readonly node: string;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly state: Pick<LocalState, 'check' | 'checksOf' | 'ownServices'>;
  readonly runner: Pick<CheckRunner, 'view'>;
}

/** How long the check of a parent on another host may need to fail: the usual interval and timeout, and gossip. */
const otherHostMs = 30_000;
/** A failed result of a parent that is older than this is not trusted to hold a repair back any longer. */
const outdatedMs = 60_000;

/** What the servers and this host need to know to judge the parents of a check. */
export interface ParentsQuestion {
  readonly check: string;
  /** How long ago the check has last worked. Missing if it never has. */
  readonly workedAgoMs?: number;
  /** The parents that watch the very program which the command restarts, so that a restart helps them too. */
  readonly restarted: string[];
}

export class Parents {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /** `names` are the units or containers that the command restarts. */
  questionOf(check: string, hasWorked: boolean, names: readonly string[]): ParentsQuestion {
    const { clock, runner } = this.#host;
    const workedWallMs = hasWorked ? runner.view(check)?.workedWallMs : undefined;
    const isRestarted = (id: string) =>
      programsOf(runner.view(id)?.definition).some((program) =>
        names.some((name) => isSameUnit(name, program)),
      );
    return {
      check,
      ...(workedWallMs !== undefined && { workedAgoMs: clock.wallMs() - workedWallMs }),
      restarted: this.#checksAbove(check).filter(isRestarted).slice(0, restartedChecksMax),
    };
  }

  /** Returns the name of a parent that is down, such as `service postgres`, or ''. Null means no server. */
  failedParentOf(question: ParentsQuestion, verdict: ParentsVerdict | null): string {
    const { check: id, workedAgoMs = Infinity, restarted } = question;
    const counts = (each: string) =>
      !restarted.includes(each) && this.#criticalForMs(each) <= workedAgoMs + sameFailureMs;
    const isHarmless = (parent: Dependency) =>
      verdict?.harmless.some(
        ({ node, service, check }) =>
          node === parent.node && service === parent.service && check === parent.check,
      );
    const parent = this.#writtenFor(id).find(
      (each) => !isHarmless(each) && this.#leadsToRoot(this.#failuresOf(each, counts), id),
    );
    if (parent === undefined) return verdict?.down ?? '';
    return parent.service === '' ? `check ${parent.check}` : `service ${parent.service}`;
  }

  /** Returns how long after the failure of a check one of its parents may be found to have failed too. */
  verdictMsOf(id: string, verdict: ParentsVerdict | null): number {
    const isUpHere = (parent: Dependency) =>
      this.#partsOf(parent).length > 0 && this.#failuresOf(parent).length === 0;
    const isCertain = (parent: Dependency) => this.#isOnlyHere(parent) || isUpHere(parent);
    const isOpen = verdict?.hasNodeParents || !this.#writtenFor(id).every(isCertain);
    return isOpen ? Math.max(otherHostMs, verdict?.verdictMs ?? 0) : 0;
  }

  /**
   * Returns the checks of the parents on this host that should run before an attempt, because they may not have
   * noticed their failure yet. A further run of a failing one would make it critical sooner than it should.
   */
  checksToRun(id: string): string[] {
    return this.#checksAbove(id).filter((each) => !this.#isFailing(each) && this.#mayRun(each));
  }

  /** Returns the failing checks of the parents on this host that are run so seldom that they may work again by now. */
  outdatedFailures(id: string): string[] {
    const { clock, runner } = this.#host;
    const isOutdated = (each: string) =>
      Math.abs(clock.wallMs() - (runner.view(each)?.resultWallMs ?? 0)) > outdatedMs;
    return this.#checksAbove(id).filter(
      (each) => this.#isFailing(each) && this.#mayRun(each) && isOutdated(each),
    );
  }

  #mayRun(id: string): boolean {
    return !this.#host.runner.view(id)?.definition.cron;
  }

  /** Returns the checks of the parents on this host, and of their parents. */
  #checksAbove(id: string): string[] {
    const ids = new Set([id]);
    // The loop also visits what it adds to `ids`.
    for (const child of ids)
      for (const each of this.#writtenFor(child).flatMap((parent) => this.#partsOf(parent).flat()))
        ids.add(each);
    return [...ids].slice(1);
  }

  /** The row of a check also has the program that covers it, which a restart may well bring back. */
  #writtenFor(id: string): readonly Dependency[] {
    return this.#host.runner.view(id)?.definition.dependsOn ?? [];
  }

  #isOnlyHere({ node, service }: Dependency): boolean {
    return node === this.#host.node || (node === '' && service === '');
  }

  /** Returns the ids of the deciding checks: one list for a check, or one for each instance on this host. */
  #partsOf({ node, service, check }: Dependency): string[][] {
    const { state } = this.#host;
    if (node !== '' && node !== this.#host.node) return [];
    if (service === '') return check === '' ? [] : [[check]];
    return state
      .ownServices()
      .filter(({ name }) => name === service)
      .map(({ id }) => state.checksOf(id).flatMap((row) => (affectsDiscovery(row) ? row.id : [])));
  }

  /** Returns the checks that make a parent count as down on this host; [] if it is up or unknown here. */
  #failuresOf(parent: Dependency, counts: (id: string) => boolean = () => true): string[] {
    const failures = this.#partsOf(parent).map((ids) =>
      ids.filter((id) => this.#isFailing(id) && counts(id)),
    );
    return failures.every((ids) => ids.length > 0) ? failures.flat() : [];
  }

  /** One failed run counts, because a parent may need more runs to become critical than its dependent. */
  #isFailing(id: string): boolean {
    const { state, runner } = this.#host;
    if (id.startsWith(serviceMaintenancePrefix)) return state.check(id) !== undefined;
    return state.check(id)?.status === 'critical' || runner.view(id)?.result === 'critical';
  }

  /** Returns 0 for maintenance, during which a parent may be stopped at any time. */
  #criticalForMs(id: string): number {
    const view = this.#host.runner.view(id);
    return view?.status === 'critical' ? this.#host.clock.wallMs() - view.changedWallMs : 0;
  }

  /** Whether one of these failures, or of their parents, has no failed parent. That is not so in a cycle. */
  #leadsToRoot(failures: readonly string[], dependent: string): boolean {
    const found = new Set(failures);
    // The loop also visits what it adds to `found`.
    for (const id of found) {
      if (id === dependent) continue;
      const next = this.#writtenFor(id).flatMap((parent) => this.#failuresOf(parent));
      if (next.length === 0) return true;
      for (const each of next) found.add(each);
    }
    return false;
  }
}

/** Returns the names of the units, containers or processes that a check watches. */
function programsOf(definition: CheckDefinition | undefined): string[] {
  if (definition === undefined) return [];
  const { id, itemOf, spec, labels } = definition;
  const covered = coveredBy(labels);
  if (spec.type === 'process') return [spec.program, ...covered];
  if (spec.type !== 'os_service' && spec.type !== 'container') return covered;
  if (itemOf !== undefined) return [id.slice(itemOf.length + 1)];
  return [spec.type === 'os_service' ? spec.unit : spec.name, ...covered];
}

function isSameUnit(a: string, b: string): boolean {
  return a.replace(/\.service$/, '') === b.replace(/\.service$/, '');
}
