/** Keeps one `RemoteTracker` for each remote host in the catalog, and finds the hosts of a site. */
import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import type { LivenessContext } from '../context.ts';
import { RemoteTracker } from './remote-tracker.ts';

export class RemoteTrackers {
  readonly #state: LivenessContext['state'];
  readonly #nowMs: () => number;
  readonly #onNew: () => void;
  readonly #byNode = new Map<string, RemoteTracker>();
  /** The node names by site. */
  readonly #bySite = new Map<string, Set<string>>();

  constructor(state: LivenessContext['state'], nowMs: () => number, onNew: () => void) {
    this.#state = state;
    this.#nowMs = nowMs;
    this.#onNew = onNew;
  }

  get size(): number {
    return this.#byNode.size;
  }

  get(node: string): RemoteTracker | undefined {
    return this.#byNode.get(node);
  }

  /**
   * Reads the node's row again, and returns its tracker. A node that has failed, left or returned gets a new
   * tracker.
   */
  update(node: string): RemoteTracker | undefined {
    const { catalog, remoteSilentMs } = this.#state();
    const row = catalog.node(node);
    const known = this.#byNode.get(node);
    if (known?.row === row) return known;
    if (known !== undefined) this.#remove(known);
    if (!isRemoteHost(row)) return undefined;
    const isSameLife = known?.row.id === row.id && known.row.life === row.life;
    const tracker =
      isSameLife && known.row.state === row.state
        ? known
        : new RemoteTracker(row, this.#nowMs(), remoteSilentMs.get(node));
    if (isSameLife) tracker.leftMs = known.leftMs;
    // The agent may have shortened its `remote.failed_after`.
    if (tracker.row.remote.failedAfterMs !== row.remote.failedAfterMs) tracker.askMs = this.#nowMs();
    tracker.row = row;
    this.#byNode.set(node, tracker);
    this.#bySite.getOrInsertComputed(row.remote.site, () => new Set()).add(node);
    this.#onNew();
    return tracker;
  }

  askSoon(node: string): void {
    const tracker = this.update(node);
    if (tracker !== undefined) tracker.askMs = this.#nowMs();
  }

  /** The hosts about which the servers must be asked now. */
  due(): RemoteTracker[] {
    const nowMs = this.#nowMs();
    const due: string[] = [];
    for (const [node, { askMs }] of this.#byNode) if (askMs <= nowMs) due.push(node);
    return due.flatMap((node) => this.update(node) ?? []);
  }

  /** The hosts that are alive in the catalog: all, or those of one site. */
  alive(site?: string): RemoteTracker[] {
    const names = site === undefined ? this.#byNode.keys() : (this.#bySite.get(site) ?? []);
    return [...names]
      .flatMap((node) => this.update(node) ?? [])
      .filter(({ row }) => row.state === 'alive' && (site === undefined || row.remote.site === site));
  }

  /** Returns up to `size` alive hosts that are not in doubt, with at most two of each site. */
  sample(size: number): RemoteTracker[] {
    const found: RemoteTracker[] = [];
    for (const [site, names] of this.#bySite) {
      const limit = site === '' ? size : Math.min(size, found.length + 2);
      for (const name of names) {
        if (found.length >= limit) break;
        const tracker = this.#byNode.get(name)!;
        if (tracker.row.state === 'alive' && !tracker.isInDoubt) found.push(tracker);
      }
      if (found.length >= size) break;
    }
    return found;
  }

  #remove({ row: { name, remote } }: RemoteTracker): void {
    this.#byNode.delete(name);
    const ofSite = this.#bySite.get(remote.site);
    if (ofSite?.delete(name) && ofSite.size === 0) this.#bySite.delete(remote.site);
  }
}
