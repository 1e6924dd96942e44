/** Reads the containers that one check selects, and returns the result of each container or service. */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { ItemRecords } from '../items/records.ts';
import type { ItemResult } from '../types/check-type.ts';
import { selectorOf } from '../types/items.ts';
import type { Engine, ListedContainer } from './engine.ts';
import { EventRecorder, forgetEventsExcept } from './event-recorder.ts';
import { forgetExitsExcept } from './exits.ts';
import { currentOf, dependenciesOf, type Membership, membershipOf } from './services.ts';
import { type Task, TrackedSwarm } from './swarm.ts';
import { type ContainerRun, TrackedContainer } from './tracked-container.ts';

const concurrentRequestsMax = 8;

type Member = ListedContainer & Membership;
type Reading = Member & Task;

export interface Findings {
  readonly items: ItemResult[];
  /** One text for each thing that could not be read. Its item keeps its status. */
  readonly errors: string[];
  /** One text for each Swarm service that this host cannot judge. */
  readonly notes: string[];
  /** When the containers that a person has stopped have exited, in Unix milliseconds. */
  readonly stopsWallMs: number[];
}

export class TrackedEngine {
  readonly #spec: SpecOf<'container'>;
  readonly #clock: Clock;
  readonly #swarm: TrackedSwarm;
  readonly #recorder: EventRecorder;
  readonly #isSelected: (...names: string[]) => boolean;
  /** By container id. A new container with an old name therefore starts without a history of restarts. */
  #containers = new Map<string, TrackedContainer>();

  constructor(spec: SpecOf<'container'>, clock: Clock) {
    this.#spec = spec;
    this.#clock = clock;
    this.#swarm = new TrackedSwarm(clock);
    this.#isSelected = spec.pattern ? selectorOf(spec.pattern) : (...names) => names.includes(spec.name);
    this.#recorder = new EventRecorder(clock, (event) => {
      const { name, item } = membershipOf(event);
      return this.#isSelected(name, item);
    });
  }

  /** Updates `records`. Rejects if the containers cannot be listed. */
  async judge(run: ContainerRun, records: ItemRecords): Promise<Findings> {
    const members = await this.#select(run.engine, run.memory);
    const readings = await this.#read(members, run, records);
    const errors = readings.flatMap(({ details, observation }) => (details ? [] : [observation.output]));
    const others = readings.filter(({ kind }) => kind !== 'swarm');
    const current = Array.from(Map.groupBy(others, ({ replica }) => replica).values(), currentOf);
    const stopsWallMs = current.flatMap(({ details, observation }) =>
      observation.state === 'stopped' && details?.Status === 'exited' ? Date.parse(details.FinishedAt) : [],
    );
    const findings: Findings = {
      items: judgeReplicas(current, records),
      errors: errors.sort(),
      notes: [],
      stopsWallMs,
    };
    const tasks = readings.filter(({ kind }) => kind === 'swarm');
    const needsSwarm = !run.isNamed || others.length === 0;
    const services = needsSwarm ? await this.#judgeSwarm(run, tasks, records, findings) : [];
    records.keepOnly([...others.map(({ replica }) => replica), ...services]);
    const items = Array.from(Map.groupBy(findings.items, ({ name }) => name).values(), worstOf);
    return { ...findings, items: items.sort((a, b) => (a.name < b.name ? -1 : 1)) };
  }

  async #select(engine: Engine, memory: CheckMemory): Promise<Member[]> {
    // Search the list even for a single name, instead of asking the engine for that name. The engine would
    // also accept a name such as `db` as the beginning of another container's id.
    const listed = await engine.list();
    const ids = new Set(listed.map(({ id }) => id));
    forgetExitsExcept(ids, memory);
    forgetEventsExcept(ids, memory);
    this.#recorder.start(engine, memory);
    const matching = listed
      .map((container) => ({ ...container, ...membershipOf(container) }))
      .filter(({ name, item }) => this.#isSelected(name, item));
    if (this.#spec.pattern) return matching.filter(({ kind }) => kind !== 'command');
    const exact = matching.filter(({ name }) => name === this.#spec.name);
    return exact.length > 0 ? exact : matching;
  }

  /** Leaves out the containers that are removed meanwhile, and temporary containers that have ended. */
  async #read(members: readonly Member[], run: ContainerRun, records: ItemRecords): Promise<Reading[]> {
    const { engine } = run;
    const tracked = new Map(
      members.map(({ id }) => [id, this.#containers.get(id) ?? new TrackedContainer(this.#clock)]),
    );
    this.#containers = tracked;
    const readings: Reading[] = [];
    const waiting = members.values();
    const work = async () => {
      for (const member of waiting) {
        try {
          const container = await engine.inspect(member.id);
          const hasProblem = records.get(member.replica)?.was === 'broken';
          const seen = container && (await tracked.get(member.id)!.observe(container, run, hasProblem));
          if (!container || !seen) continue;
          const output = `Container ${member.name} ${seen.output}`;
          readings.push({ ...member, details: container.State, observation: { ...seen, output } });
        } catch (error) {
          const output = `Container ${member.name} cannot be read: ${engine.explain(error)}`;
          readings.push({ ...member, observation: { state: 'undecided', output } });
        }
      }
    };
    await Promise.all(Array.from({ length: concurrentRequestsMax }, work));
    readings.sort((a, b) => (a.name < b.name ? -1 : 1));
    if (readings.every(({ details }) => details) || engine.remainingMs <= 0) return readings;
    // The engines give various errors for a container that is being removed.
    const remaining = (await engine.list()).filter(({ state }) => state !== 'removing');
    const ids = new Set(remaining.map(({ id }) => id));
    return readings.filter(({ id, details }) => details || ids.has(id));
  }

  /** Adds the Swarm services to `findings`, and returns the names of their records. */
  async #judgeSwarm(
    { engine, isNamed }: ContainerRun,
    tasks: readonly Reading[],
    records: ItemRecords,
    { items, errors, notes }: Findings,
  ): Promise<string[]> {
    const prefix = 'swarm/';
    const services = await this.#swarm.list(engine, tasks.length > 0).catch((error) => engine.explain(error));
    if (typeof services === 'string') {
      const output = `The Swarm services cannot be listed: ${services}`;
      const keys = records.names().filter((key) => key.startsWith(prefix));
      if (keys.length + tasks.length > 0) errors.push(output);
      for (const key of keys)
        items.push({ ...records.judge(key, { state: 'undecided', output }), name: key.slice(prefix.length) });
      return keys;
    }
    const byName = new Map(services.map((service) => [service.name, service]));
    const tasksOf = Map.groupBy(tasks, ({ item }) => item);
    const selected = [...byName.keys()].filter((name) => this.#isSelected(name));
    const keys: string[] = [];
    for (const name of new Set([...tasksOf.keys(), ...selected])) {
      if (byName.get(name)?.isJob) continue;
      const observation = this.#swarm.observe(name, tasksOf.get(name) ?? [], byName.get(name));
      // A service that has left a worker counts as removed, because the worker would never see it recover.
      if (observation.state === 'unmeasurable' && !isNamed) notes.push(observation.output);
      else {
        items.push({ ...records.judge(prefix + name, { ...observation, isExpected: isNamed }), name });
        keys.push(prefix + name);
      }
    }
    return keys;
  }
}

/**
 * Returns the result of each replica. A container that Compose has not started because its dependency has
 * failed is named in the output of that dependency, and has no problem of its own.
 */
function judgeReplicas(replicas: readonly Reading[], records: ItemRecords): ItemResult[] {
  const judge = ({ item, replica, observation }: Reading) => ({
    ...records.judge(replica, observation),
    name: item,
  });
  const failedBefore = replicas.filter(({ replica }) => records.get(replica)?.was === 'broken');
  const waiting = replicas.filter(({ details }) => details?.Status === 'created' && !details.Error);
  const results = replicas.filter((each) => !waiting.includes(each)).map(judge);
  for (const each of waiting) {
    // The loop also visits the entries that it adds, and so follows a chain of waiting containers.
    const needed = new Set(dependenciesOf(each.labels));
    for (const name of needed)
      for (const next of waiting.flatMap(({ item, labels }) => (item === name ? dependenciesOf(labels) : [])))
        needed.add(next);
    const cause = results.find(({ name, status }) => status === 'critical' && needed.has(name));
    const was = records.get(each.replica)?.was;
    // The message about an older failure has not said that this container is down.
    const isNews = was === 'working' && failedBefore.some(({ item }) => item === cause?.name);
    if (cause === undefined || was === 'broken' || isNews) results.push(judge(each));
    else {
      const output = `${cause.output}. ${each.name} waits for it, and is not running`;
      results[results.indexOf(cause)] = { ...cause, output };
      records.forget(each.replica);
      results.push(judge({ ...each, observation: { ...each.observation, state: 'undecided' } }));
    }
  }
  return results;
}

/** Combines the results of the replicas of one service. */
function worstOf(replicas: readonly ItemResult[]): ItemResult {
  const worst = replicas.find(({ status }) => status !== 'passing') ?? replicas[0]!;
  const shown = replicas.filter(({ status }) => status === worst.status);
  // A failing replica is known from its record. A replica that stays undecided must not block the recovery of
  // another.
  const isInconclusive = replicas.every((replica) => replica.isInconclusive);
  return { ...worst, isInconclusive, output: shown.map(({ output }) => output).join('\n') };
}
