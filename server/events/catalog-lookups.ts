import type { LabelLookup, ServiceLookup, SiteLookup } from '../../proto/filter/event-filter.ts';
import { labelsOf } from '../../proto/schema/check-labels.ts';
import { siteOrMetaOf } from '../state/fsm/site-members.ts';
import type { State } from '../state/fsm/state.ts';

/** Returns the functions with which a filter finds the current tags, labels and sites for an event without `Scope`. */
export function catalogLookups(state: () => Readonly<State>): [ServiceLookup, LabelLookup, SiteLookup] {
  return [
    (node, id) => state().catalog.service(node, id),
    (node, check) => labelsOf(state().catalog.check(node, check)),
    (node) => siteOrMetaOf(state(), node),
  ];
}
