/**
 * What each receiver must and may be told, from the processes and programs of the simulator. It asks no agent
 * for its opinion.
 */
import type { WholeSystem } from '../system/cluster.ts';
import { liarName, liarServices, programOf, type Service, services, targetName } from './fleet.ts';

/** A node, a check or a service. */
export interface Subject {
  /** `node a1`, `check a1/shop-port` or `service shop`. */
  readonly key: string;
  /** The receivers that must be told. `everything` and the receivers of failing dependents may be told too. */
  readonly receivers: readonly string[];
  /** The hosts whose failure or return can change the state. */
  readonly nodes: readonly string[];
  /** Of a service: the keys of the checks of its instances. */
  readonly checks?: readonly string[];
  /** The keys of the hosts and checks that can be notified in place of this subject, because of `depends_on`. */
  readonly parents?: readonly string[];
  /** Time in which a failure need not be told, in addition to the usual deadline. */
  readonly extraMs: number;
  /**
   * `either` if an alert is neither required nor wrong. `liar` if the operator lets the liar decide, even who
   * is told.
   */
  state(): 'healthy' | 'failing' | 'either' | 'liar';
}

/** What depends on a parent has this time to recover after the parent. */
const afterParentMs = 30_000;

export class Truth {
  readonly subjects: readonly Subject[];
  /** The hosts whose agents have stopped in an orderly way. */
  readonly stopped = new Set<string>();
  isRevoked = false;
  readonly #system: WholeSystem;
  readonly #isLimited: boolean;

  constructor(system: WholeSystem, isLimited: boolean) {
    this.#system = system;
    this.#isLimited = isLimited;
    this.subjects = [
      {
        key: `check ${targetName}/port`,
        receivers: ['red-checks'],
        nodes: [targetName],
        extraMs: 0,
        state: () => (system.devices.isUp(targetName) ? 'healthy' : 'failing'),
      },
      ...system.hosts.filter(({ name }) => name !== liarName).map(({ name }) => this.#node(name)),
      ...services.flatMap((service) => [
        this.#service(service),
        ...service.nodes.map((node) => this.#check(service, node)),
      ]),
    ];
  }

  /** Whether the join token of the liar allows this service. */
  allows(service: string): boolean {
    return !this.#isLimited || liarServices.includes(service.toLowerCase());
  }

  isUp(node: string): boolean {
    return !this.#system.hosts.some(({ name, up }) => name === node && !up);
  }

  #node(node: string): Subject {
    const state = () => (this.isUp(node) ? 'healthy' : this.stopped.has(node) ? 'either' : 'failing');
    return { key: `node ${node}`, receivers: ['hosts'], nodes: [node], extraMs: 0, state };
  }

  #check(service: Service, node: string): Subject {
    return {
      key: `check ${node}/${service.name}-port`,
      receivers: [`${service.team}-checks`],
      ...withParent(service, [node]),
      state: () => {
        if (!this.isUp(node)) return 'either';
        if (this.#serves(service, node)) return 'healthy';
        return this.#mayBeHeldBack(service) ? 'either' : 'failing';
      },
    };
  }

  #service(service: Service): Subject {
    const { name, nodes, team } = service;
    return {
      key: `service ${name}`,
      checks: nodes.map((node) => `check ${node}/${name}-port`),
      receivers: ['services', `${team}-services`],
      ...withParent(service, nodes),
      state: () => {
        const state = this.#stateOf(service);
        const isPlanned = nodes.some((node) => this.stopped.has(node));
        return state === 'failing' && (isPlanned || this.#mayBeHeldBack(service)) ? 'either' : state;
      },
    };
  }

  #stateOf(service: Service): ReturnType<Subject['state']> {
    if (this.allows(service.name) && !this.isRevoked) return 'liar';
    return service.nodes.some((node) => this.#serves(service, node)) ? 'healthy' : 'failing';
  }

  #serves({ name }: Service, node: string): boolean {
    return this.isUp(node) && this.#system.devices.isUp(programOf(name, node));
  }

  #mayBeHeldBack(service: Service): boolean {
    if (service.parent === undefined) return false;
    const parent = parentService(service);
    return parent === undefined ? !this.isRevoked : this.#stateOf(parent) !== 'healthy';
  }
}

function parentService({ parent }: Service): Service | undefined {
  return services.find(({ name }) => parent !== undefined && 'service' in parent && parent.service === name);
}

function withParent(
  service: Service,
  nodes: readonly string[],
): Pick<Subject, 'nodes' | 'parents' | 'extraMs'> {
  const parent = parentService(service);
  return {
    nodes: [...nodes, ...(parent?.nodes ?? [])],
    parents: parent?.nodes.flatMap((node) => [`node ${node}`, `check ${node}/${parent.name}-port`]) ?? [],
    extraMs: service.parent === undefined ? 0 : afterParentMs,
  };
}
