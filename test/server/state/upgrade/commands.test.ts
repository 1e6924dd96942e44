import { expect, test } from 'vitest';
import { bodyAtLevel, todaysBody } from '../../../../server/state/upgrade/commands.ts';

test.each([
  ['kv.write', { kind: 'kv.write', operations: [] }],
  ['fleet.put', { kind: 'definitions.store', remove: [] }],
  ['fleet.receivers', { kind: 'definitions.store', author: {}, toPage: [], fromPage: [] }],
  ['fleet.publish', { kind: 'definitions.store', author: {}, toPage: [], fromPage: [], statusKeys: [] }],
  ['customerNotice.edit', { kind: 'customerNotice.put', content: null }],
  ['customerNotice.put', { kind: 'customerNotice.put', content: { kind: 'information' } }],
  ['enrollment.enroll', { kind: 'enrollment.enroll', host: { role: 'client' } }],
  ['enrollment.enrollRemote', { kind: 'enrollment.enroll', host: { role: 'remote' } }],
  ['joinToken.createLimited', { kind: 'joinToken.create', token: {} }],
])('%s of an old log is read as %j', (kind, body) => {
  expect(todaysBody({ ...body, kind, v: 1 })).toEqual(body);
  expect(todaysBody(body)).toBe(body);
});

test('a registration of an old log begins with its version', () => {
  const packed = [['node'], null];
  expect([[1, ...packed], packed].map(todaysBody)).toEqual([packed, packed]);
});

test('what a server writes before it migrates old data has the version that the old release demands', () => {
  const body = { kind: 'indexes.skip' };
  expect([7, 8].map((level) => bodyAtLevel(level, body))).toEqual([{ ...body, v: 1 }, body]);
});

test('the results of agents keep their cause only from level 9 on', () => {
  const bodiesWith = (cause: object) => {
    const check = { id: 'disk', output: 'full', ...cause };
    const records = [
      { kind: 'check.put', check },
      { kind: 'check.status', check: 'disk', ...cause },
    ];
    return [
      { kind: 'journal', records },
      { kind: 'sync', checks: [check] },
    ];
  };
  const bodies = bodiesWith({ resultCause: { kind: 'other' } });
  expect(bodies.map((body) => bodyAtLevel(8, body))).toStrictEqual(bodiesWith({}));
  expect(bodies.map((body) => bodyAtLevel(9, body))).toStrictEqual(bodies);
});
