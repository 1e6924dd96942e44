/**
 * Observes Swarm services. Swarm keeps the containers that it has replaced, and the replacement may run on
 * another host. So a container that has exited proves no outage, and only a manager knows whether replicas
 * are missing.
 */

import type { Clock } from '../../proto/runtime/host.ts';
import type { Observation } from '../items/verdict.ts';
import { loopWindowMs, restartsInLoopMin } from '../types/restart-history.ts';
import type { ContainerState, Engine, SwarmService } from './engine.ts';
import { isUnhealthy } from './health.ts';
import { startMsMax } from './tracked-container.ts';

/**
 * How often the check asks whether the host has become a manager. Docker starts several programs for each
 * answer.
 */
const roleIntervalMs = 300_000;

/** A container of a Swarm service on this host. */
export interface Task {
  readonly replica: string;
  readonly observation: Observation;
  /** Missing if the container could not be read. */
  readonly details?: ContainerState;
}

export class TrackedSwarm {
  readonly #clock: Clock;
  #role: { isManager: boolean; hasTasks: boolean; readAtMs: number } | null = null;
  /** Since when each service has been missing replicas, by its name. */
  #incompleteSinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns all services of the swarm, or none if this host is not a manager. Rejects if a request fails. */
  async list(engine: Engine, hasTasks: boolean): Promise<SwarmService[]> {
    if (engine.isPodman) return [];
    const nowMs = this.#clock.nowMs();
    let role = this.#role;
    if (role?.hasTasks !== hasTasks || role.isManager || nowMs - role.readAtMs > roleIntervalMs)
      role = { isManager: await engine.isSwarmManager(), hasTasks, readAtMs: nowMs };
    this.#role = role;
    const services = role.isManager ? await engine.swarmServices() : [];
    // A rolling update always lacks some replicas.
    const incomplete = services.filter(
      ({ running, desired, isUpdating }) => running < desired && !(isUpdating && running > 0),
    );
    this.#incompleteSinceMs = new Map(
      incomplete.map(({ name }) => [name, this.#incompleteSinceMs.get(name) ?? nowMs]),
    );
    return services;
  }

  /**
   * `service` is undefined on a worker. The state is `unmeasurable` if a worker runs no container of the
   * service.
   */
  observe(name: string, tasks: readonly Task[], service: SwarmService | undefined): Observation {
    const observed = (state: Observation['state'], text: string) => ({
      state,
      output: `Swarm service ${name} ${text}`,
    });
    if (service?.desired === 0) return observed('stopped', 'needs no replicas');
    const crashes = tasks.filter((task) => this.#hasCrashedLately(task));
    for (const ofReplica of Map.groupBy(crashes, ({ replica }) => replica).values()) {
      if (ofReplica.length >= restartsInLoopMin)
        return observed('broken', `keeps restarting: ${ofReplica[0]!.observation.output}`);
    }
    const running = tasks
      .filter(({ details }) => details === undefined || details.Status === 'running')
      .map(({ observation }) => observation);
    const notWorking =
      running.find(({ state }) => state === 'broken') ??
      running.find(({ state }) => state !== 'working' && crashes.length === 0);
    if (notWorking !== undefined) return notWorking;
    if (service === undefined)
      return (
        running[0] ?? observed('unmeasurable', 'does not run on this host, which is not a Swarm manager')
      );
    const text = `runs ${service.running} of ${service.desired} replicas`;
    if (service.running >= service.desired) return observed('working', text);
    const nowMs = this.#clock.nowMs();
    const isLate = nowMs - (this.#incompleteSinceMs.get(name) ?? nowMs) >= startMsMax;
    return observed(isLate ? 'broken' : 'undecided', text);
  }

  #hasCrashedLately({ details, observation }: Task): boolean {
    if (details?.Status !== 'exited') return false;
    // Swarm stops an unhealthy container in the same way as a person does.
    const hasCrashed = (details.ExitCode !== 0 && observation.state === 'broken') || isUnhealthy(details);
    return hasCrashed && this.#clock.wallMs() - Date.parse(details.FinishedAt) < loopWindowMs;
  }
}
