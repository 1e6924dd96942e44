/**
 * Decides which lane of a receiver's queue (see `outbox.ts`) is sent next. The hosts are served in
 * round-robin order, so that thousands of notifications about one host do not delay the one about another
 * host. Lanes with a new critical problem are urgent, and come first.
 */

/** How many urgent notifications of one host may overtake the other notifications in each round. */
const overtakesMax = 10;

interface Host<Lane> {
  readonly name: string;
  readonly lanes: Set<Lane>;
  readonly urgent: Set<Lane>;
  overtakes: number;
}

export class LaneOrder<Lane> {
  /** The hosts that have lanes, in the order in which they are served. */
  readonly #hosts = new Map<string, Host<Lane>>();
  /** The same for the hosts that have urgent lanes. */
  readonly #urgentHosts = new Set<Host<Lane>>();
  readonly #hostOf = new Map<Lane, Host<Lane>>();

  /** Returns the name under which the lane was added. */
  hostOf(lane: Lane): string | undefined {
    return this.#hostOf.get(lane)?.name;
  }

  isUrgent(lane: Lane): boolean {
    return this.#hostOf.get(lane)?.urgent.has(lane) ?? false;
  }

  /**
   * Puts the lane behind the other lanes of the host `name`. A lane that this host has already keeps its
   * place.
   */
  set(lane: Lane, name: string, isUrgent: boolean): void {
    if (this.hostOf(lane) !== name) this.delete(lane);
    const host = this.#hosts.get(name) ?? { name, lanes: new Set(), urgent: new Set(), overtakes: 0 };
    this.#hosts.set(name, host);
    this.#hostOf.set(lane, host);
    host.lanes.add(lane);
    if (isUrgent) host.urgent.add(lane);
    else host.urgent.delete(lane);
    if (host.urgent.size > 0) this.#urgentHosts.add(host);
    else this.#urgentHosts.delete(host);
  }

  delete(lane: Lane): void {
    const host = this.#hostOf.get(lane);
    if (host === undefined) return;
    this.#hostOf.delete(lane);
    host.lanes.delete(lane);
    host.urgent.delete(lane);
    if (host.urgent.size === 0) this.#urgentHosts.delete(host);
    if (host.lanes.size === 0) this.#hosts.delete(host.name);
  }

  /** Returns the next lane for which `isReady` is true, and moves its host behind the other hosts. */
  next(isReady: (lane: Lane) => boolean): Lane | undefined {
    for (const host of this.#urgentHosts) {
      const lane = host.overtakes < overtakesMax ? find(host.urgent, isReady) : undefined;
      if (lane === undefined) continue;
      host.overtakes += 1;
      this.#urgentHosts.delete(host);
      this.#urgentHosts.add(host);
      return lane;
    }
    for (const host of this.#hosts.values()) {
      const lane = find(host.urgent, isReady) ?? find(host.lanes, isReady);
      if (lane === undefined) continue;
      host.overtakes = 0;
      this.#hosts.delete(host.name);
      this.#hosts.set(host.name, host);
      return lane;
    }
    return undefined;
  }
}

function find<Lane>(lanes: Iterable<Lane>, fits: (lane: Lane) => boolean): Lane | undefined {
  for (const lane of lanes) if (fits(lane)) return lane;
  return undefined;
}
