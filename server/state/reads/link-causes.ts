/**
 * Points from the problems behind a failed link to the problem of that link, so that lists can show them as
 * one failure.
 */

import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { isRemoteHost, isSite } from '../../../proto/schema/catalog.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { causeOf } from '../fsm/problems/dependencies.ts';
import { linkParentOf, serversLink } from '../fsm/problems/link-parents.ts';
import { beforeParentMs, parentVerdictMs } from '../fsm/problems/parent-wait.ts';
import { namesOf } from '../fsm/problems/servers.ts';
import type { State } from '../fsm/state.ts';
import { lastChangeWallMs } from '../fsm/tables/clock.ts';
import { openWarnings } from '../fsm/tables/server-warnings.ts';

const serversLinkCheck = namesOf({ kind: 'remote', node: '', subject: '' }).check;

/** Returns the site, remote host or `serversLink` whose failure has caused this problem, or null. */
export function causingLinkOf(state: Readonly<State>, problem: Problem): string | null {
  // A check that failed on a remote host or on a target before the link did is a failure of its own.
  const mayBeBehindLink = problem.status === 'failed' || hasBegunAsStale(state, problem);
  if (mayBeBehindLink) return linkParentOf(state, problem);
  if (problem.kind !== 'check' || problem.status === 'stale') return null;
  const cause = causeOf(state, problem);
  if (cause === null || cause.check !== '' || cause.dependency.node === problem.node) return null;
  const row = state.catalog.node(cause.node);
  const isServers = cause.node === serversLink;
  if (!(isServers || isSite(row) || isRemoteHost(row)) || linkParentOf(state, problem) !== null) return null;
  const link = isServers
    ? openWarnings(state).find(({ kind }) => kind === 'remote')
    : state.problems.get(cause.node)?.get('');
  const laterMs = Math.max(beforeParentMs, parentVerdictMs(state, problem));
  return link !== undefined && problem.sinceWallMs + laterMs >= link.sinceWallMs ? cause.node : null;
}

/**
 * Whether the newest failure of this check began when the check became stale. Only the check of a target
 * becomes stale.
 */
function hasBegunAsStale(state: Readonly<State>, problem: Problem): boolean {
  const { node, check, status, sinceWallMs, reopenedWallMs = sinceWallMs } = problem;
  return status === 'stale' && reopenedWallMs >= lastChangeWallMs(state, state.catalog.check(node, check));
}

/**
 * Returns a function that gives the keys of a problem's causes. What has failed behind a link, such as a host,
 * a stale target or a late cron job, has the problem of that link as its cause, if that is among `open`.
 */
export function* linkCauses(
  state: Readonly<State>,
  open: readonly Problem[],
): Work<(problem: Problem) => readonly string[]> {
  const keyOfLink = new Map<string, string>();
  yield* forEachSliced(open, ({ kind, node, check, key }) => {
    if (kind === 'node') keyOfLink.set(node, key);
    else if (kind === 'server' && check === serversLinkCheck) keyOfLink.set(serversLink, key);
  });
  return (problem) => {
    const link = causingLinkOf(state, problem);
    const key = link === null ? undefined : keyOfLink.get(link);
    return key === undefined ? problem.causes : [key];
  };
}
