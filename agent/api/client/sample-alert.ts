import type { Alert, ProblemEvidence } from './event-types.ts';

/** Returns a complete `alert.opened` for the tests of a subscriber. `fields` replace its values. */
export function sampleAlert(
  fields: Partial<Omit<Alert, 'Evidence'>> & { readonly Evidence?: Partial<ProblemEvidence> } = {},
): Alert {
  const Time = '2027-01-05T03:12:00.000Z';
  const isOpening = (fields.Kind ?? 'alert.opened') === 'alert.opened';
  const isEnd = fields.Kind === 'alert.resolved';
  return {
    ...{ Schema: 1, Offset: isOpening ? 42 : 43, Time, ObservedAt: Time, Kind: 'alert.opened' },
    ...{ Node: 'web-1', Service: 'shop', ServiceName: 'shop', Check: 'shop-http' },
    ...{ From: isOpening ? '' : 'critical', To: isEnd ? 'passing' : 'critical' },
    ...{ Cause: '', Ref: isOpening ? 0 : 42, Life: 1, Revision: 0, Suppressed: '' },
    Output: isEnd ? '200 OK' : 'connection refused',
    Title: `shop on web-1 ${isEnd ? 'has recovered' : 'is critical'}`,
    ...fields,
    Evidence: { ID: '1a2b3c4d-40', Kind: 'check', Since: Time, Tags: [], Labels: {}, ...fields.Evidence },
  } as Alert;
}
