/**
 * Compares the notifications about remote hosts and sites with the truth. Each rule returns its violations.
 * README.md lists what they allow.
 */
import type { Alert } from '../../../server/notify/notification.ts';
import { timeOf } from '../checkers/node-history.ts';
import type { Period } from '../checkers/periods.ts';
import { wallStartMs } from '../machine/clock.ts';
import { overlapMs, type Run, verdictDueMs } from './event-rules.ts';
import type { HostTruth } from './truth.ts';

const serversWarning = '_server_remote';
/** Time from an event to its notification. */
const deliveryMs = 5_000;

/**
 * A host in a site is notified only if the host itself was gone, and `_server_remote` only if no host could
 * connect.
 */
export function needlessPages(run: Run): string[] {
  const { truth, failedAfterMs } = run;
  return run.messages
    .filter(({ kind }) => kind === 'firing')
    .flatMap(({ alerts, atMs, title }) =>
      alerts.flatMap((alert) => {
        const sinceMs = alert.sinceWallMs - wallStartMs;
        const [host] = truth.hosts.filter(({ name }) => name === alert.node);
        const wrong = (why: string) => `"${title}" at ${atMs / 1_000} s: ${why}`;
        if (alert.check === serversWarning) {
          const heard = truth.hosts.find(({ living }) => living.covers(sinceMs - failedAfterMs, atMs));
          return heard ? wrong(`${heard.name} could connect`) : [];
        }
        if (host === undefined || alert.check === 'shop') return [];
        if (alert.check.startsWith('cloud'))
          return hasLinkReturned(run, host, sinceMs, atMs) ? wrong('only its link was down') : [];
        if (alert.check !== '') return wrong('nothing was wrong with the agent');
        const wasGone = host.host.history.absences.some(
          (each) => overlapMs(each, sinceMs - 3 * failedAfterMs, atMs) > 0,
        );
        // A host has no way to connect while only a minority of the servers can be reached. A link
        // that went down in the last half of `failed_after` is not the cause, and the servers cannot know of it yet.
        const wasExcluded = !host.silent.overlaps(sinceMs - failedAfterMs, atMs - failedAfterMs / 2 - 1_000);
        return host.site === '' || wasGone || wasExcluded
          ? []
          : wrong('only the link of its site or of the servers was down');
      }),
    );
}

/** Whether a check has failed in an outage of at least 15 s, after which nothing went wrong until `toldMs`. */
function hasLinkReturned({ truth }: Run, host: HostTruth, failedMs: number, toldMs: number): boolean {
  const outage = host.silent.list.find(({ fromMs, untilMs }) => fromMs <= failedMs && failedMs <= untilMs);
  if (outage === undefined || outage.untilMs - outage.fromMs < 15_000) return false;
  return host.living.covers(outage.untilMs, toldMs) && truth.calm.covers(outage.untilMs, toldMs);
}

export function wrongSiteReasons({ truth, events, messages, failedAfterMs }: Run): string[] {
  return messages.flatMap(({ kind, alerts, text }) => {
    const [alert] = alerts;
    if (kind !== 'resolved' || alerts.length > 1 || !truth.sites.includes(alert!.node)) return [];
    const untilMs = alert!.resolvedWallMs! - wallStartMs;
    // Failures that follow each other closely are one problem, whose recovery gives the reason of the last
    // one.
    const failures = events.filter(({ Kind, Node }) => Kind === 'node.failed' && Node === alert!.node);
    const fromMs = failures.map(timeOf).findLast((atMs) => atMs <= untilMs)!;
    const hosts = truth.hostsOf(alert!.node);
    const ends = ({ host }: HostTruth, earlierMs: number) =>
      host.history.absences.filter(
        (each) => each.cause !== 'pause' && overlapMs(each, fromMs - earlierMs, untilMs) > 0,
      );
    const hasKeptRunning = hosts.some((host) => ends(host, 0).length === 0);
    const hasCrashed = hosts.some((host) =>
      ends(host, 3 * failedAfterMs).some((each) => each.cause === 'kill' && each.hasBooted),
    );
    const isWrong =
      (/link was down/.test(text) && !hasKeptRunning) || (/lost power/.test(text) && !hasCrashed);
    const isOnlyLink = hosts.every(({ host }) =>
      host.history.absences.every((each) => overlapMs(each, fromMs - 3 * failedAfterMs, untilMs) <= 0),
    );
    const isMissing =
      isOnlyLink && truth.calm.covers(fromMs, untilMs + deliveryMs) && !/link was down/.test(text);
    return isWrong || isMissing
      ? `the recovery of ${alert!.node} at ${untilMs / 1_000} s says ${JSON.stringify(text)}`
      : [];
  });
}

/**
 * A host that has been silent for long enough must be told, itself or as part of its site or of
 * `_server_remote`.
 */
export function untoldFailures(run: Run): string[] {
  return run.truth.hosts.flatMap(({ name, site, host, silent }) =>
    silent.list.flatMap((period) => {
      const dueMs = notificationDueMs(run, site, period);
      const isShutDown = host.history.absences.some(
        (each) => each.cause === 'stop' && overlapMs(each, period.fromMs - 1, dueMs) > 0,
      );
      if (
        dueMs > Math.min(period.untilMs, run.nowMs) ||
        isShutDown ||
        !run.truth.calm.covers(dueMs - 2 * deliveryMs, dueMs)
      )
        return [];
      // After the recovery of a site, each host has its `failed_after` to return.
      const isTold = run.messages.some(
        ({ alerts, atMs }) =>
          atMs <= dueMs &&
          atMs >= period.fromMs &&
          alerts.some((alert) => [name, site, serversWarning].includes(subjectOf(alert))),
      );
      const open = openProblems(run, period.fromMs);
      return isTold || [name, site, serversWarning].some((subject) => open.has(subject))
        ? []
        : `${name} was silent from ${period.fromMs / 1_000} s on, and nobody was told by ${dueMs / 1_000} s`;
    }),
  );
}

/** Until the servers can be reached again, they cannot tell which hosts are gone, so the time begins anew then. */
function notificationDueMs(run: Run, site: string, period: Period): number {
  const dueMs = verdictDueMs(run, site, period) + deliveryMs;
  const closed = run.truth.closed.list.find(({ untilMs }) => period.fromMs < untilMs && untilMs <= dueMs);
  return closed ? notificationDueMs(run, site, { ...period, fromMs: closed.untilMs }) : dueMs;
}

/**
 * When all faults have long ended: the first difference between the open problems at the receiver and the
 * truth, or ''.
 */
export function openProblemsDifference(run: Run, failed: ReadonlySet<string>): string {
  const { truth } = run;
  const open = openProblems(run, run.nowMs);
  const running = truth.hosts.filter(({ host }) => host.up);
  if (open.has(serversWarning)) return running.length === 0 ? '' : `${serversWarning} is still open`;
  for (const site of truth.sites)
    if (open.has(site) !== failed.has(site))
      return `${site} is ${failed.has(site) ? 'untold' : 'still open'}`;
  for (const { name, site, host } of truth.hosts) {
    if (host.up && open.has(name)) return `${name} is still open`;
    if (failed.has(name) && !open.has(name) && !open.has(site)) return `${name} is untold`;
    if (host.up && open.has(`${name}/shop`) === host.programs[0]!.isUp)
      return `the receiver is wrong about ${name}/shop`;
  }
  return '';
}

function openProblems({ messages }: Run, untilMs: number): Set<string> {
  const open = new Set<string>();
  for (const { kind, alerts, atMs } of messages)
    for (const alert of atMs <= untilMs ? alerts : [])
      open[kind.endsWith('resolved') ? 'delete' : 'add'](subjectOf(alert));
  return open;
}

function subjectOf({ node, check, service }: Alert): string {
  if (check === serversWarning) return check;
  return check === '' && service === '' ? node : `${node}/${check || service}`;
}
