/** Lets the leader write something about a whole group of remote hosts before it writes that one of them has failed or is back. */
import type { AbsenceEvidence } from '../../../proto/schema/absence.ts';
import type { RemoteRow } from '../../../proto/schema/catalog.ts';

/** What the leader knows about a remote host that is alive in the catalog. */
export interface RemoteHost {
  readonly row: RemoteRow;
  /** For how long the host has been silent while the servers were able to hear it. Up to 20 s too long unless `isInDoubt`. */
  readonly silentMs: number;
  /** Whether the servers have missed a ping of the host. */
  readonly isInDoubt: boolean;
}

/** A remote host that has been silent for its `remote.failed_after`. */
export interface OverdueHost extends RemoteHost {
  /** The number of other hosts of its site that have answered while the servers pinged them in the last seconds. */
  readonly reachedInSite: number;
  /** The last contact that a server remembers, in Unix milliseconds. */
  readonly contact: { readonly server: string; readonly wallMs: number } | null;
}

export interface RemoteHooks {
  /**
   * Resolves with those of the `overdue` hosts that the leader writes as failed now. The others are offered again a second later, unless
   * a server hears them. Hosts that sleep are never offered. `alive` lists all remote hosts that are alive, or those of one site.
   */
  beforeFailures(
    overdue: readonly OverdueHost[],
    alive: (site?: string) => Iterable<RemoteHost>,
  ): Promise<readonly OverdueHost[]>;
  /**
   * Called before a remote host joins or returns, possibly for several hosts at once. `evidence` says why the host was gone, if that is
   * known. After a rejection with an `ExpectedError`, the leader tries again later.
   */
  beforeReturn(node: string, site: string, evidence: AbsenceEvidence | null): Promise<void>;
}

export const noHooks: RemoteHooks = {
  beforeFailures: async (overdue) => overdue,
  beforeReturn: async () => {},
};
