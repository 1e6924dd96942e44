import { expect, test } from 'vitest';
import { type ZonedSubject, zoneOf } from '../../../proto/time/zone-rule.ts';

// The columns: with a written zone, without one, without the host's, without the cluster's.
test.each<[ZonedSubject, string]>([
  ['check of a host', 'written host cluster host'],
  ['cron job', 'written host cluster host'],
  ['applied check', 'written cluster cluster host'],
  ['route', 'written cluster cluster host'],
  ['silence', 'written cluster cluster host'],
  ['status page', 'written cluster cluster host'],
  ['report', 'written cluster cluster host'],
])('the zone of a %s', (subject, expected) => {
  const [ofHost, ofCluster] = [() => 'host', 'cluster'];
  const known = [{ written: 'written', ofHost, ofCluster }, { ofHost, ofCluster }, { ofCluster }, { ofHost }];
  expect(known.map((zones) => zoneOf(subject, zones)).join(' ')).toBe(expected);
  expect(zoneOf(subject, { written: '' })).toBe('UTC');
});
