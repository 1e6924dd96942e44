import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

const silence = { Node: 'web-1', For: '2h', By: 'ann', Reason: 'new kernel' };

test('a silence that is not complete is rejected with the missing field', async () => {
  const api = await startApi();
  const cases: Array<[fields: object, text: RegExp]> = [
    [{ Node: '' }, /^Invalid Node: name a Node, Service, Check, Tag or Labels/],
    [{ By: '' }, /^Invalid By/],
    [{ Reason: undefined }, /^Invalid Reason/],
    [{ For: undefined }, /for must be a duration/],
    [{ For: '0s' }, /For must be between 1s and 8784h/],
    [{ Start: 'tomorrow' }, /^Invalid Start: it must be a time such as/],
    [{ Start: '2020-01-01T00:00:00Z' }, /the silence would be over already/],
    [{ Timezone: 'UTC' }, /^Invalid Cron: Timezone and End need it/],
    [{ Maintenance: true, Check: 'disk' }, /^Invalid Maintenance: it applies to whole nodes or sites/],
    [{ Maintenance: true, Site: 'lisbon' }, /^Invalid Maintenance/],
    [{ Announcement: 'Back soon' }, /^Invalid Announcement/],
    [{ Maintenance: true, Announcement: 'a'.repeat(1_001) }, /Announcement must have at most 1000/],
    [{ Maintenance: true, Announcement: '\u0007' }, /Announcement must have no control/],
    [{ Nodes: 'web-1' }, /unknown field "Nodes"/],
  ];
  for (const [fields, text] of cases) {
    const answer = await api.request('/v1/silences', { json: { ...silence, ...fields } });
    expect([fields, answer.status]).toEqual([fields, 400]);
    expect(answer.text).toMatch(text);
  }
});
