/** Builds events without loading the schema library. */
import type { EventDraft } from './event-fields.ts';

/**
 * Builds an event that has no offset and time yet; the event log adds those. Fields that are not given are
 * empty.
 */
export function draftEvent(fields: Partial<EventDraft> & Pick<EventDraft, 'Kind'>): EventDraft {
  // Naming each field is several times faster than spreading `fields`, whose keys differ from caller to
  // caller.
  const draft: EventDraft = {
    ObservedAt: fields.ObservedAt ?? '',
    Kind: fields.Kind,
    Node: fields.Node ?? '',
    Service: fields.Service ?? '',
    ServiceName: fields.ServiceName ?? '',
    Check: fields.Check ?? '',
    From: fields.From ?? '',
    To: fields.To ?? '',
    Output: fields.Output ?? '',
    Cause: fields.Cause ?? '',
    Evidence: fields.Evidence ?? null,
    Ref: fields.Ref ?? 0,
    Life: fields.Life ?? 0,
    Revision: fields.Revision ?? 0,
  };
  if (fields.Suppressed !== undefined) draft.Suppressed = fields.Suppressed;
  if (fields.Title !== undefined) draft.Title = fields.Title;
  if (fields.Scope !== undefined) draft.Scope = fields.Scope;
  if (fields.ScopeBefore !== undefined) draft.ScopeBefore = fields.ScopeBefore;
  if (fields.Estimate !== undefined) draft.Estimate = fields.Estimate;
  if (fields.Unlisted !== undefined) draft.Unlisted = fields.Unlisted;
  return draft;
}
