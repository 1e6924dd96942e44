/** Keeps one `RemoteWatch` for each remote host in the catalog, and finds the hosts of a site. */
import { isRemoteHost } from '../../../proto/schema/catalog.ts';
import type { LivenessContext } from '../context.ts';
import { RemoteWatch } from './remote-watch.ts';

export class RemoteWatches {
  readonly #state: LivenessContext['state'];
  readonly #nowMs: () => number;
  readonly #byNode = new Map<string, RemoteWatch>();
  /** The node names by site. */
  readonly #bySite = new Map<string, Set<string>>();

  constructor(state: LivenessContext['state'], nowMs: () => number) {
    this.#state = state;
    this.#nowMs = nowMs;
  }

  get size(): number {
    return this.#byNode.size;
  }

  get(node: string): RemoteWatch | undefined {
    return this.#byNode.get(node);
  }

  /** Reads the node's row again, and returns its watch. A node that has failed, left or returned gets a new watch. */
  update(node: string): RemoteWatch | undefined {
    const { catalog, remoteSilentMs } = this.#state();
    const row = catalog.node(node);
    const known = this.#byNode.get(node);
    if (known?.row === row) return known;
    if (known !== undefined) this.#remove(known);
    if (!isRemoteHost(row)) return undefined;
    const isSameLife = known?.row.id === row.id && known.row.life === row.life;
    const watch =
      isSameLife && known.row.state === row.state
        ? known
        : new RemoteWatch(row, this.#nowMs(), remoteSilentMs.get(node));
    if (isSameLife) watch.leftMs = known.leftMs;
    // The agent may have shortened its `remote.failed_after`.
    if (watch.row.remote.failedAfterMs !== row.remote.failedAfterMs) watch.askMs = this.#nowMs();
    watch.row = row;
    this.#byNode.set(node, watch);
    this.#bySite.set(row.remote.site, (this.#bySite.get(row.remote.site) ?? new Set<string>()).add(node));
    return watch;
  }

  askSoon(node: string): void {
    const watch = this.update(node);
    if (watch !== undefined) watch.askMs = this.#nowMs();
  }

  /** The hosts about which the servers must be asked now. */
  due(): RemoteWatch[] {
    const nowMs = this.#nowMs();
    const due: string[] = [];
    for (const [node, { askMs }] of this.#byNode) if (askMs <= nowMs) due.push(node);
    return due.flatMap((node) => this.update(node) ?? []);
  }

  /** The hosts that are alive in the catalog: all, or those of one site. */
  alive(site?: string): RemoteWatch[] {
    const names = site === undefined ? this.#byNode.keys() : (this.#bySite.get(site) ?? []);
    return [...names]
      .flatMap((node) => this.update(node) ?? [])
      .filter(({ row }) => row.state === 'alive' && (site === undefined || row.remote.site === site));
  }

  /** Returns up to `size` alive hosts that are not in doubt, with at most two of each site. */
  sample(size: number): RemoteWatch[] {
    const found: RemoteWatch[] = [];
    for (const [site, names] of this.#bySite) {
      const limit = site === '' ? size : Math.min(size, found.length + 2);
      for (const name of names) {
        if (found.length >= limit) break;
        const watch = this.#byNode.get(name)!;
        if (watch.row.state === 'alive' && !watch.isInDoubt) found.push(watch);
      }
      if (found.length >= size) break;
    }
    return found;
  }

  #remove({ row: { name, remote } }: RemoteWatch): void {
    this.#byNode.delete(name);
    const ofSite = this.#bySite.get(remote.site);
    if (ofSite?.delete(name) && ofSite.size === 0) this.#bySite.delete(remote.site);
  }
}
