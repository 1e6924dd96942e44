/**
 * Counts the hosts of each site, so that a change of one host does not have to read the rows of all the
 * others.
 */
import { isRemoteHost, type NodeRow, type RemoteRow } from '../../../proto/schema/catalog.ts';

export interface SiteCount {
  /** The hosts that are alive or have failed. */
  notLeft: number;
  /** See `isExpectedToAnswer`. */
  expectedToAnswer: number;
  /** The hosts that have failed with the link of the site or of the servers. */
  failedWithLink: number;
}

const none: Readonly<SiteCount> = { notLeft: 0, expectedToAnswer: 0, failedWithLink: 0 };

/**
 * Whether the silence of this host says something about its link: the host does not sleep, and is alive or
 * has failed with a link. A host that was shut down counts only while its site stands for it.
 */
export function isExpectedToAnswer({ state, remote, failedWith }: RemoteRow): boolean {
  return !remote.sleeps && (state === 'alive' || failedWith !== undefined);
}

export class SiteCounts {
  readonly #bySite = new Map<string, SiteCount>();

  /** The result is valid only until the next change. */
  of(site: string): Readonly<SiteCount> {
    return this.#bySite.get(site) ?? none;
  }

  /** `before` is undefined for a new row, and `after` is undefined for a removed row. */
  replace(before: NodeRow | undefined, after: NodeRow | undefined): void {
    this.#add(after, 1);
    this.#add(before, -1);
  }

  #add(row: NodeRow | undefined, step: 1 | -1): void {
    if (!isRemoteHost(row) || row.remote.site === '') return;
    const { site } = row.remote;
    const count = this.#bySite.get(site) ?? { ...none };
    if (row.state !== 'left') count.notLeft += step;
    if (isExpectedToAnswer(row)) count.expectedToAnswer += step;
    if (row.failedWith !== undefined) count.failedWithLink += step;
    if (count.notLeft + count.failedWithLink === 0) this.#bySite.delete(site);
    else this.#bySite.set(site, count);
  }
}
