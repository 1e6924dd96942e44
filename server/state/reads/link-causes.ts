/**
 * Points from the problems behind a failed link to the problem of that link, so that lists can show them as
 * one failure.
 */

import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { linkParentOf, serversLink } from '../fsm/problems/link-parents.ts';
import { namesOf } from '../fsm/problems/servers.ts';
import type { State } from '../fsm/state.ts';
import { lastChangeWallMs } from '../fsm/tables/clock.ts';

const serversLinkCheck = namesOf({ kind: 'remote', node: '', subject: '' }).check;

/** Returns the site or `serversLink` whose failure has caused this problem, or null. */
export function causingLinkOf(state: Readonly<State>, problem: Problem): string | null {
  // A check that failed on a remote host or on a target before the link did is a failure of its own.
  const mayBeBehindLink = problem.status === 'failed' || hasBegunAsStale(state, problem);
  return mayBeBehindLink ? linkParentOf(state, problem) : null;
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
 * Returns a function that gives the keys of a problem's causes. A failed remote host and a stale target have
 * the problem of their site or `_server_remote` as their cause, if that is among the `open` problems.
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
