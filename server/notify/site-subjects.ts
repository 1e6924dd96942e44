import type { ProblemSubject } from '../../proto/schema/rpc/problems.ts';
import { isExpectedToAnswer } from '../state/catalog/site-counts.ts';
import { subjectOf } from '../state/fsm/problems/subject.ts';
import { hostsOfSite } from '../state/fsm/sites/state.ts';
import type { State } from '../state/fsm/state.ts';

/** Returns the hosts for which the problem of a site stands. */
export function hostSubjects({ catalog }: Readonly<State>, site: string): ProblemSubject[] {
  return hostsOfSite(catalog, site)
    .filter(isExpectedToAnswer)
    .map(({ name }) => subjectOf(catalog, name));
}
