/** Builds events without loading the schema library. */
import type { EventDraft } from './event.ts';

const emptyDraft: EventDraft = {
  ObservedAt: '',
  Kind: 'check.changed',
  Node: '',
  Service: '',
  ServiceName: '',
  Check: '',
  From: '',
  To: '',
  Output: '',
  Cause: '',
  Evidence: null,
  Ref: 0,
  Life: 0,
  Revision: 0,
};

/** Builds an event that has no offset and time yet; the event log adds those. Fields that are not given are empty. */
export function draftEvent(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): EventDraft {
  return { ...emptyDraft, ...fields };
}
