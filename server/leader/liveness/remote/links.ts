/**
 * Decides whether a silent remote host has failed alone, with its site, or with the link of the servers. The
 * same rule applies to a host that has not returned within its `remote.failed_after` after its link has
 * recovered. The leader keeps nothing of this in memory, so an election changes no verdict. See
 * `docs/reference/remote-agents.md`.
 */
import { isRemoteHost, isSite, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import { nodeMaintenance } from '../../../../proto/schema/constants.ts';
import { isExpectedToAnswer } from '../../../state/catalog/site-counts.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import { missedRecovery } from '../../../state/fsm/sites/state.ts';
import type { State } from '../../../state/fsm/state.ts';
import { doubtAfterMs } from './remote-tracker.ts';
import { allowedMs, extendedMs } from './rules.ts';

/** What the leader knows about a remote host that is alive in the catalog. */
export interface AliveHost {
  readonly row: RemoteRow;
  /** Infinity if no server remembers a contact. */
  readonly heardAgoMs: number;
  /** For how long the host had been heard without a missing ping, at its last contact. */
  readonly heardForMs: number;
  /**
   * For how long the host has been silent while the servers were able to hear it; 0 until the servers have
   * missed one of its pings.
   */
  readonly silentMs: number;
}

export interface LinkView {
  readonly state: Pick<Readonly<State>, 'catalog' | 'siteFailures' | 'remoteOutage'>;
  readonly clusterMs: number;
  /** The time since the election or the last pause of the leader. */
  readonly leadingMs: number;
  /** The time since a server may last have heard an agent without the leader knowing; see `survey.ts`. */
  readonly blindAgoMs: number;
  /** See `allowedMs`. Default: 0. */
  readonly busyWith?: number;
  /** For how long an overdue host has been silent. */
  silentMs(node: string): number;
  /** Lists the remote hosts that are alive: all, or those of one site. */
  alive(site?: string): readonly AliveHost[];
}

export interface Verdict {
  readonly row: RemoteRow;
  /** The link with which the host has failed; null if the host has failed alone. */
  readonly link: 'site' | 'servers' | null;
  /** The number of other hosts of its site that answer. */
  readonly reachedInSite: number;
}

/**
 * The servers suspect their own link if they lose all remote agents of this many sites. A host without a site
 * counts as one site.
 */
const sitesMin = 3;
/**
 * Hosts have failed alone if exactly these hosts have missed this many recoveries of their site in a row. A
 * link that returns only for a moment lets other hosts through each time.
 */
const missedRecoveriesMax = 3;
/**
 * How long the problem of a site stays open after the recovery. It ends `quietMs` after the last host has
 * returned, in which that host sends its journal. If hosts are missing, it ends after `knownMs` if the cause
 * is known by then, and otherwise after `maxMs`.
 */
const resolveAfter = { quietMs: 5_000, knownMs: 20_000, maxMs: 55_000 };

/**
 * How long a host may be silent if its link has failed. It then fails early, so that it does not look healthy
 * behind a failed link.
 */
function lostMs({ remote }: RemoteRow): number {
  return Math.min(remote.failedAfterMs / 2, 30_000);
}

/**
 * Decides about the hosts that have been silent for their `remote.failed_after`, and about the hosts that
 * have not returned in time.
 */
export function judge(view: LinkView, overdue: readonly RemoteRow[]): Verdict[] {
  const { catalog } = view.state;
  const memo = new Map<string, number>();
  const once = (key: string, count: () => number) => memo.get(key) ?? memo.set(key, count()).get(key)!;
  const groups = () => once('groups', () => countGroups(view));
  const verdicts: Verdict[] = [];
  for (const row of [...overdue, ...notReturned(view)]) {
    // The link of an alive host has not failed if another host has used that link within the last half of
    // `remote.failed_after`. That half is long enough for the other hosts to replace connections that a NAT
    // has forgotten.
    const windowMs = row.state === 'alive' ? row.remote.failedAfterMs / 2 : null;
    const answers = (host: AliveHost) => host.heardAgoMs < (windowMs ?? doubtAfterMs(host.row));
    const mayAnswer = (host: AliveHost) => windowMs === null && host.silentMs < lostMs(host.row);
    const count = (site: string | undefined, fits: (host: AliveHost) => boolean, what: string) =>
      once(
        `${what} ${windowMs} ${site}`,
        () => (site === undefined ? view.alive() : judgedHosts(view, site)).filter(fits).length,
      );
    const { site } = row.remote;
    const hasSite = isSite(catalog.node(site));
    const reachedInSite = hasSite ? count(site, answers, 'answer') : 0;
    // A link that has just returned, or has returned only for a moment, lets some hosts through before others.
    // So the verdict waits until the link has worked long enough for two attempts to connect, or has failed.
    const isSteady = (host: AliveHost) => answers(host) && host.heardForMs >= doubtAfterMs(row);
    const canWait = row.state === 'alive' && view.silentMs(row.name) < extendedMs(row);
    if (canWait && reachedInSite > 0 && count(site, isSteady, 'steady') === 0) continue;
    // A server that does not reply, or has restarted, may have heard another host of the site in the window.
    // For a host in doubt, `silentMs` leaves that time out. One with a longer setting may not be in doubt yet.
    const isUncertain = ({ silentMs }: AliveHost) => (silentMs || view.blindAgoMs) < (windowMs ?? 0);
    const give = (link: Verdict['link']) => verdicts.push({ row, link, reachedInSite });
    if (reachedInSite > 0) give(null);
    else if (hasFailedItself(view, site)) give('site');
    else if (hasSite && count(site, mayAnswer, 'may answer') > 0) continue;
    else if (hasSite && canWait && count(site, isUncertain, 'uncertain') > 0) continue;
    else if (isInMaintenance(view, site)) give('site');
    else if (count(undefined, answers, 'answer') > 0) give(hasSite ? 'site' : null);
    else if (!view.state.remoteOutage?.isOpen && groups() < sitesMin) give(hasSite ? 'site' : null);
    else if (count(undefined, mayAnswer, 'may answer') === 0) give('servers');
  }
  const alone = keptMissing(view, verdicts);
  const names = new Set(alone.map(({ row }) => row.name));
  const others = verdicts.filter(({ row }) => !names.has(row.name));
  return [...alone, ...others, ...followers(view, others)];
}

/**
 * Returns the hosts that have missed too many recoveries of a site that fails again with these `verdicts`.
 * The time to return begins again with each recovery, so a bad link or a stolen host could otherwise hide a
 * dead host forever.
 */
function keptMissing({ state }: LinkView, verdicts: readonly Verdict[]): Verdict[] {
  const { catalog } = state;
  const sites = new Set(verdicts.flatMap(({ row, link }) => (link === 'site' ? row.remote.site : [])));
  return [...sites]
    .filter((site) => catalog.node(site)?.state === 'alive')
    .map((site) => missedRecovery(state, site))
    .flatMap((missed) => (missed && missed.times >= missedRecoveriesMax ? missed.hosts : []))
    .map((name) => catalog.node(name))
    .filter(isRemoteHost)
    .map((row) => ({ row, link: null, reachedInSite: 0 }));
}

/**
 * Returns the other alive hosts that fail early, because their link has failed before or fails with these
 * `verdicts`.
 */
function followers(view: LinkView, verdicts: readonly Verdict[]): Verdict[] {
  const judged = new Set(verdicts.map(({ row }) => row.name));
  const sites = new Set([
    ...failedSites(view).filter((site) => hasFailedItself(view, site)),
    ...verdicts.flatMap(({ row, link }) => (link === 'site' ? row.remote.site : [])),
  ]);
  const isOutage = view.state.remoteOutage?.isOpen || verdicts.some(({ link }) => link === 'servers');
  return (isOutage ? view.alive() : [...sites].flatMap((site) => view.alive(site)))
    .filter(({ row, silentMs }) => !judged.has(row.name) && !row.remote.sleeps && silentMs >= lostMs(row))
    .map(({ row }) => ({ row, link: sites.has(row.remote.site) ? 'site' : 'servers', reachedInSite: 0 }));
}

/** Returns the commands for links that work again, and for the problems of sites that can end. */
export function recoveryCommands(view: LinkView): CommandBody[] {
  const { state, clusterMs } = view;
  const { catalog, remoteOutage, siteFailures } = state;
  const heard = new Map<string, CommandBody>();
  const cutOff = remoteOutage?.isOpen
    ? view.alive()
    : failedSites(view).flatMap((site) => judgedHosts(view, site));
  for (const { row, heardAgoMs } of cutOff) {
    const { site } = row.remote;
    const failure = remoteOutage?.isOpen ? remoteOutage : siteFailures.get(site);
    if (heardAgoMs < clusterMs - (failure?.changedClusterMs ?? 0))
      heard.set(site, { kind: 'link.recovered', node: row.name });
  }
  const commands = [...heard.values()];
  for (const [site, { returns, changedClusterMs }] of siteFailures) {
    if (returns === null) continue;
    const isKnown = returns.keptRunning > 0 || returns.lostPower > 1;
    const isComplete =
      clusterMs - returns.lastClusterMs >= resolveAfter.quietMs &&
      catalog.lookups.siteCounts.of(site).failedWithLink === 0;
    if (isComplete || clusterMs - changedClusterMs >= resolveAfter[isKnown ? 'knownMs' : 'maxMs'])
      commands.push({ kind: 'site.resolved', site });
  }
  return commands;
}

/** Returns the alive hosts by which a site is judged. A laptop may answer from anywhere. */
function judgedHosts(view: LinkView, site: string): AliveHost[] {
  return view.alive(site).filter(({ row }) => !row.remote.sleeps);
}

/** Shops that close at the same time say nothing about the link of the servers. */
function isInMaintenance({ state: { catalog } }: LinkView, site: string): boolean {
  return isSite(catalog.node(site)) && catalog.check(site, nodeMaintenance) !== undefined;
}

function failedSites({ state: { catalog, siteFailures } }: LinkView): string[] {
  return [...siteFailures.keys()].filter((site) => catalog.node(site)?.state === 'failed');
}

/** Whether the site has failed, and not with the link of the servers. */
function hasFailedItself({ state }: LinkView, site: string): boolean {
  const row = state.catalog.node(site);
  return isSite(row) && row.state === 'failed' && row.failedWith === undefined;
}

/** Returns the hosts that have failed with a link. */
function failedHosts({ state: { catalog } }: LinkView): RemoteRow[] {
  return ['site', 'servers']
    .flatMap((link) => [...catalog.lookups.hostFailedWith.nodes(link).keys()])
    .map((name) => catalog.node(name))
    .filter(isRemoteHost);
}

/**
 * Returns the hosts that have failed with a link, and whose time to return after the recovery of that link is
 * up.
 */
function notReturned(view: LinkView): RemoteRow[] {
  const { catalog, remoteOutage, siteFailures } = view.state;
  if (remoteOutage?.isOpen) return [];
  return failedHosts(view).filter((row) => {
    const { site } = row.remote;
    if (view.leadingMs < lostMs(row)) return false;
    const failure = siteFailures.get(site);
    if (failure?.returns || (row.failedWith === 'site' && hasFailedItself(view, site))) return false;
    const recoveredClusterMs = Math.max(
      remoteOutage?.changedClusterMs ?? 0,
      catalog.node(site)?.state === 'alive' ? (failure?.changedClusterMs ?? 0) : 0,
    );
    return view.clusterMs - recoveredClusterMs >= allowedMs(row, view.busyWith ?? 0);
  });
}

/**
 * Counts the sites, and the hosts without a site, that should answer. A site that has failed by itself or is
 * in maintenance is not counted.
 */
function countGroups(view: LinkView): number {
  const rows = [...view.alive().map(({ row }) => row), ...failedHosts(view)].filter(
    (row) =>
      isExpectedToAnswer(row) &&
      !hasFailedItself(view, row.remote.site) &&
      !isInMaintenance(view, row.remote.site),
  );
  return new Set(rows.map(({ name, remote }) => remote.site || name)).size;
}
