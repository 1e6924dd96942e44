import { expect, test } from 'vitest';
import { combineProblems } from '../../../proto/wording/problem-summary.ts';

const problem = (ID: string, Kind: string, ...Causes: string[]) => ({
  ID,
  Kind,
  Causes,
  Node: Kind === 'service' ? '' : ID.split('/')[0]!,
  Severity: 'critical',
  ServiceName: Kind === 'service' ? ID : '',
  Expected: false,
});

const combined = (...problems: ReturnType<typeof problem>[]) =>
  Object.fromEntries(
    combineProblems(problems).map((each) => [each.problem.ID, each.related.map(({ ID }) => ID).sort()]),
  );

const behindSite = [
  problem('till', 'service', 'till-1', 'till-2'),
  problem('till-1', 'node', 'lisbon'),
  problem('till-2', 'node', 'lisbon'),
  problem('printer', 'check', 'lisbon'),
];

test('a failed site is one entry with its hosts, its targets and their services', () => {
  expect(combined(...behindSite, problem('lisbon', 'node'), problem('web-1', 'node'))).toEqual({
    lisbon: ['printer', 'till', 'till-1', 'till-2'],
    'web-1': [],
  });
});

test('the link of the servers takes over what is behind a site', () => {
  expect(combined(...behindSite, problem('lisbon', 'node', 'link'), problem('link', 'server'))).toEqual({
    link: ['lisbon', 'printer', 'till', 'till-1', 'till-2'],
  });
});

test('a failed host is one entry with the checks that had failed on it before', () => {
  const checks = ['web-1/disk', 'web-1/mail', 'web-2/disk'].map((id) => problem(id, 'check'));
  expect(combined(...checks, problem('web-1', 'node'))).toEqual({
    'web-1': ['web-1/disk', 'web-1/mail'],
    'web-2/disk': [],
  });
});

test('a host that flaps hides no failing check while it is back', () => {
  const host = { ...problem('web-1', 'node'), Passing: true };
  expect(combined(host, problem('web-1/disk', 'check'))).toEqual({ 'web-1': [], 'web-1/disk': [] });
});
