/**
 * Lets one agent of a site at a time run a check with `once_per_site`, and stores its results on the site.
 * The leases are only in the leader's memory. A new leader gives each lease to the host of the stored result.
 */

import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { ParamsOf, ResultOf, Rpc } from '../../../proto/rpc/rpc.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { isReservedCheckId, reservedIdText } from '../../../proto/schema/built-in-checks.ts';
import { isSite } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { siteCheckLimits } from '../../../proto/schema/limits.ts';
import type { SiteCheckReport } from '../../../proto/schema/rpc/site-checks.ts';
import { dataSize } from '../../state/catalog/data-size.ts';
import { ownVerdictMs } from '../../state/fsm/causes/link.ts';
import type { CommandBody } from '../../state/fsm/command.ts';
import { hostsOfSite } from '../../state/fsm/site-members.ts';
import type { LeaderContext } from '../context.ts';
import { changesOf, reporterOf, storedRows } from './rows.ts';

const { leaseMs, askMs, checksPerSiteMax, rowsBytesMax } = siteCheckLimits;
/** Number of hosts on which the check must fail before the failure is stored, if that many have the check. */
const confirmingHosts = 3;
/** How long a host keeps a check whose failure is stored. The check may work again on another host. */
const failingTurnMs = 60_000;
/** How often a new output is stored if nothing else has changed. */
const outputsMs = 60_000;
/** How long a check may be without a report. */
const unreportedMsMax = 120_000;

interface Lease {
  readonly site: string;
  readonly check: string;
  /** '' after the check has failed on the last holder. */
  holder: string;
  grantedMs: number;
  renewedMs: number;
  outputsStoredMs: number;
  /** Counted in ticks, so that a pause of the leader is left out. */
  unreportedMs: number;
  memory: string;
  /** The hosts on which the check has failed since it last worked. */
  readonly failedOn: Set<string>;
}

type Request = ParamsOf<'site.lease'>;
type Write = (command: Extract<CommandBody, { kind: 'site.checks' }>) => Promise<unknown>;
type Leader = Pick<LeaderContext, 'clock' | 'state' | 'propose'> & { readonly localRpc: Rpc };

export class SiteLeases {
  readonly #leader: Leader;
  /** By site and check id. */
  readonly #leases = new Map<string, Map<string, Lease>>();

  constructor(leader: Leader, signal: AbortSignal) {
    this.#leader = leader;
    this.#addStoredChecks();
    void every({ clock: leader.clock, signal, intervalMs: askMs }, async () => {
      // A restored backup can add checks.
      this.#addStoredChecks();
      const leases = [...this.#leases.values()].flatMap((ofSite) => [...ofSite.values()]);
      await Promise.all(leases.map((lease) => this.#review(lease)));
    });
  }

  /** Answers `site.lease`. `write` proposes a command within the rate limit of the caller. */
  async answer(request: Request, write: Write): Promise<ResultOf<'site.lease'>> {
    const { node, check, isRunning, report } = request;
    const { clock, state } = this.#leader;
    const lease = this.#leaseOf(this.#admit(request), check, '');
    if (lease.holder !== node && (isRunning || !this.#isFreeFor(lease, node))) return { isHolder: false };
    lease.holder = node;
    lease.renewedMs = clock.nowMs();
    if (!isRunning) {
      lease.grantedMs = clock.nowMs();
      const checks = storedRows(state().catalog, lease.site, check);
      return { isHolder: true, handover: { checks, memory: lease.memory } };
    }
    if (report !== undefined) await this.#receive(lease, report, write);
    return { isHolder: lease.holder === node };
  }

  /** Returns the site of the caller, which its enrollment has fixed. Throws if the request is not allowed. */
  #admit({ node, nodeId, check, report }: Request): string {
    const { catalog } = this.#leader.state();
    const refusal = (text: string) => new ExpectedError('BAD_REQUEST', text);
    const host = catalog.node(node);
    if (host?.id !== nodeId || host.state !== 'alive')
      throw new ExpectedError('NOT_FOUND', `the catalog has no running agent ${node} with this node id`);
    const site = host.remote?.site ?? '';
    if (!isSite(catalog.node(site)))
      throw refusal(
        'once_per_site needs a site: enroll this host with a token from `rollcall join-token create --role remote --site NAME`',
      );
    if (isReservedCheckId(check)) throw refusal(reservedIdText('check', check));
    const known = this.#leases.get(site);
    if (known !== undefined && !known.has(check) && known.size >= checksPerSiteMax)
      throw refusal(`site ${site} already has ${checksPerSiteMax} checks with once_per_site`);
    if (report === undefined) return site;
    if (report.check.id !== check || report.items.some(({ id }) => !id.startsWith(`${check}:`)))
      throw refusal(`the report has results that do not belong to the check ${check}`);
    if (dataSize([report.check, report.items]) > rowsBytesMax)
      throw refusal(`the check and its items have more than ${rowsBytesMax} bytes`);
    return site;
  }

  #isFreeFor({ holder, renewedMs, failedOn }: Lease, node: string): boolean {
    const { clock, state } = this.#leader;
    const idleMs = clock.nowMs() - renewedMs;
    // A host on which the check has failed waits until all other hosts have had time to ask.
    if (holder === '') return !failedOn.has(node) || idleMs > 1.5 * askMs;
    return idleMs > leaseMs || state().catalog.node(holder)?.state === 'left';
  }

  async #receive(lease: Lease, report: SiteCheckReport, write: Write): Promise<void> {
    const { site, check, holder: node, failedOn, renewedMs: nowMs } = lease;
    const { catalog } = this.#leader.state();
    lease.memory = report.memory;
    const hasFailed = report.outcome === 'failed';
    // A host gets a second turn only if no other host has asked.
    const haveAllTried = failedOn.has(node);
    const isConfirmed =
      haveAllTried ||
      failedOn.size + 1 >= confirmingHosts ||
      catalog.check(site, check)?.status === report.check.status;
    if (!hasFailed || isConfirmed) {
      const withOutputs = nowMs - lease.outputsStoredMs >= outputsMs;
      const { put, remove } = changesOf(storedRows(catalog, site, check), report, { node, withOutputs });
      if (put.length + remove.length > 0) await write({ kind: 'site.checks', site, put, remove });
      if (withOutputs) lease.outputsStoredMs = nowMs;
    }
    lease.unreportedMs = 0;
    if (report.outcome === 'worked') failedOn.clear();
    if (!hasFailed || (isConfirmed && nowMs - lease.grantedMs < failingTurnMs)) return;
    if (haveAllTried) failedOn.clear();
    failedOn.add(node);
    if (lease.holder === node) lease.holder = '';
  }

  /** Keeps a check that nobody runs from staying green, and removes a check that is no longer configured. */
  async #review(lease: Lease): Promise<void> {
    const { site, check } = lease;
    const { state, clock, propose } = this.#leader;
    const rows = () => storedRows(state().catalog, site, check);
    const row = rows().find(({ id }) => id === check);
    const removeRows = () =>
      propose({ kind: 'site.checks', site, put: [], remove: rows().map(({ id }) => id) });
    if (row === undefined) {
      // A stolen host could otherwise leave any number of items without a check.
      if (rows().length > 0) await removeRows();
      else if (clock.nowMs() - lease.renewedMs > unreportedMsMax) this.#forget(lease);
      return;
    }
    const mark = (status: string, output: string) =>
      propose({ kind: 'site.checks', site, put: [{ ...row, status, output }], remove: [] });
    if (state().catalog.check(site, serfHealth)?.status !== 'passing') {
      // The site itself is the problem, and `pending` does not add a second one.
      lease.unreportedMs = 0;
      if (row.status === 'passing' && clock.nowMs() - lease.renewedMs > leaseMs)
        await mark('pending', 'No host of the site can report this check.');
      return;
    }
    lease.unreportedMs += askMs;
    // A site whose link is down must fail first, also with a long `remote.failed_after`.
    if (lease.unreportedMs < unreportedMsMax || lease.unreportedMs < 2 * ownVerdictMs(state(), site)) return;
    const reporter = reporterOf(row) ?? '';
    const isRemoved = await this.#isRemoved(lease, reporter);
    if (lease.unreportedMs === 0) return;
    if (isRemoved) await removeRows();
    else if (row.status !== 'stale')
      await mark('stale', `No agent of site ${site} runs this check. Its last result came from ${reporter}.`);
  }

  /** Asks the host that ran the check last, or another one if that host is gone for good. */
  async #isRemoved({ site, check }: Lease, reporter: string): Promise<boolean> {
    const { catalog, absentNodes } = this.#leader.state();
    const hosts = hostsOfSite(catalog, site);
    const isExpectedBack =
      absentNodes.has(reporter) || hosts.some(({ name, state }) => name === reporter && state !== 'left');
    const host = hosts.find(({ name, state }) => state === 'alive' && (name === reporter || !isExpectedBack));
    if (host === undefined) return false;
    try {
      const params = { node: host.name, checks: [], outputMax: 0 };
      const { siteChecks } = await this.#leader.localRpc.call('agent.results', params);
      return siteChecks?.includes(check) === false;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
  }

  #addStoredChecks(): void {
    const { catalog } = this.#leader.state();
    for (const [site] of catalog.lookups.nodeSite.counts()) {
      for (const row of isSite(catalog.node(site)) ? catalog.checksOf(site) : []) {
        const reporter = reporterOf(row);
        if (reporter !== undefined) this.#leaseOf(site, row.id, reporter);
      }
    }
  }

  /** `holder` counts only if the lease is new. */
  #leaseOf(site: string, check: string, holder: string): Lease {
    const ofSite = this.#leases.getOrInsertComputed(site, () => new Map());
    const nowMs = this.#leader.clock.nowMs();
    const times = { grantedMs: nowMs, renewedMs: nowMs, outputsStoredMs: nowMs, unreportedMs: 0 };
    return ofSite.getOrInsert(check, { site, check, holder, ...times, memory: '', failedOn: new Set() });
  }

  #forget({ site, check }: Lease): void {
    this.#leases.get(site)?.delete(check);
    if (this.#leases.get(site)?.size === 0) this.#leases.delete(site);
  }
}
