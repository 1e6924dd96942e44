import { expect, test } from 'vitest';
import type { ListedProblem, ProblemQuery } from '../../../../proto/rpc/rpc.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import type { NodeKind } from '../../../../proto/schema/node-kind.ts';
import { problemPage } from '../../../../server/api/lists/problem-list.ts';
import { problemQuery } from './queries.ts';

function problem(node: string, fields: Partial<ListedProblem> = {}): ListedProblem {
  const names = { node, serviceName: '', check: '', checkName: '', output: '', causes: [] };
  const notifications = { notified: [], withheld: null, acknowledgedBy: '' };
  const id = `${node}/${fields.check}`;
  const state = { id, key: id, kind: 'check', status: 'critical', severity: 'critical', sinceWallMs: 0 };
  return {
    ...names,
    ...notifications,
    ...state,
    isExpected: false,
    suppressed: '',
    ...fields,
  } as ListedProblem;
}

function pageOf(problems: readonly ListedProblem[], query: Partial<ProblemQuery>, kind: NodeKind = 'host') {
  const nodeOf = (node: string) => ({
    kind,
    meta: { zone: 'b', host: node },
    services: [`on-${node}`],
  });
  const list = { problems, nodes: { alive: 1, expected: 1 }, services: [] };
  return runAtOnce(problemPage(list, nodeOf, problemQuery(query)));
}

const failed = (node: string, sinceWallMs: number) =>
  problem(node, { kind: 'node', status: 'failed', sinceWallMs });
const outage = Array.from({ length: 3_000 }, (_, at) => failed(`host-${at}`, 86_400_000 - at * 5_000));

test('an outage is one entry with the metadata that its nodes share; an older failure is not part of it', () => {
  const page = pageOf([...outage, failed('old', 0)], { grouped: true });
  expect(page).toMatchObject({
    counts: { Open: 3_001 },
    matching: 2,
    entries: [
      { group: { Count: 3_000, SharedMeta: ['zone=b'], ServiceCount: 3_000, Unacknowledged: 3_000 } },
      { group: null, problem: { node: 'old' } },
    ],
  });
  expect(JSON.stringify(page).length).toBeLessThan(2_000);
  const members = pageOf([...outage, failed('old', 0)], {
    inGroup: page.entries[0]!.group!.Key,
    offset: 9,
    limit: 2,
  });
  expect(members.matching).toBe(3_000);
  expect(members.entries.map((entry) => entry.problem.node)).toEqual(['host-9', 'host-10']);
});

test('the same failure on many nodes becomes one entry, also if the checks have different ids', () => {
  const http = [1, 2, 3, 4, 4].map((n, at) =>
    problem(`web-${n}`, { check: `task-${at}`, checkName: 'http', notified: at === 0 ? ['ops'] : [] }),
  );
  const { entries } = pageOf([...http, problem('web-1', { check: 'disk', checkName: 'disk' })], {
    grouped: true,
  });
  const Notifications = [
    { Text: 'Not notified', Count: 4 },
    { Text: 'Notified ops', Count: 1 },
  ];
  expect(entries).toMatchObject([{ group: { Count: 5, Nodes: 4, Notifications } }, { group: null }]);
});

test('the counts include what is on other pages, or does not match; expected problems are last', () => {
  const problems = [problem('new', { isExpected: true }), problem('a'), problem('b', { output: 'refused' })];
  const nodes = (query: Partial<ProblemQuery>) =>
    pageOf(problems, query).entries.map((each) => each.problem.node);
  expect([nodes({}), nodes({ expected: true }), nodes({ text: 'refused' })]).toEqual([
    ['a', 'b', 'new'],
    ['new'],
    ['b'],
  ]);
  expect(pageOf(problems, { text: 'refused', limit: 0 }).counts).toMatchObject({ Open: 2, Expected: 1 });
});

test('a large outage is before newer single failures, but not before more severe ones', () => {
  const warnings = outage.map((each) => ({ ...each, status: 'warning', severity: 'warning' as const }));
  const { entries } = pageOf([problem('new'), ...outage.slice(0, 5), ...warnings], { grouped: true });
  expect(entries.map(({ group }) => group?.Count ?? 1)).toEqual([5, 1, 3_000]);
});

const service = (name: string, causes: readonly ListedProblem[]) =>
  problem('', {
    kind: 'service',
    id: name,
    key: name,
    serviceName: name,
    causes: causes.map(({ key }) => key),
  });

test('a service is one entry with its own checks, or is listed with the host that makes it fail', () => {
  const checks = ['a', 'b'].map((node) => problem(node, { check: 'http', serviceName: 'shop' }));
  const slow = problem('a', { check: 'slow', serviceName: 'shop', status: 'warning', severity: 'warning' });
  const host = failed('c', 0);
  const services = [service('shop', [...checks, host]), service('db', [host]), service('gone', [])];
  const { counts, entries } = pageOf([...services, ...checks, host, slow], { grouped: true });
  expect(entries.map((entry) => [entry.problem, ...entry.related].map(({ id }) => id))).toEqual([
    ['shop', 'a/http', 'b/http'],
    ['gone'],
    [host.id, 'db'],
    ['a/slow'],
  ]);
  expect(counts.Open).toBe(entries.length);
});

test('a service with more failing checks than it has causes is one entry, whose group lists all checks', () => {
  const checks = outage.map(({ node }) => problem(node, { check: 'http', serviceName: 'shop' }));
  const problems = [service('shop', checks.slice(0, 100)), ...checks];
  const page = pageOf(problems, { grouped: true });
  expect(page).toMatchObject({ counts: { Open: 1 }, entries: [{ group: { Count: 3_000 }, related: [{}] }] });
  expect(pageOf(problems, { inGroup: page.entries[0]!.group!.Key }).matching).toBe(3_000);
});

test.each(['target', 'job'] as const)(
  'nine problems of the kind %s are shown one by one, and ten as a group',
  (kind) => {
    const problems = Array.from({ length: 10 }, (_, at) => problem(`shop-${at}`, { checkName: 'home' }));
    expect(pageOf(problems.slice(1), { grouped: true }, kind).matching).toBe(9);
    expect(pageOf(problems, { grouped: true }, kind).matching).toBe(1);
  },
);

test('the shortened output of a failed cron job keeps its last line', () => {
  const output = `The job failed.\n${'copying\n'.repeat(200)}disk full`;
  const { entries } = pageOf([problem('backup', { output })], { outputMax: 300 }, 'job');
  expect(entries[0]!.problem.output).toMatch(/^The job failed.{200,277}disk full$/s);
});

test('the entry of a site lists its hosts first', () => {
  const site = failed('porto', 0);
  const causes = [site.key];
  const behind = [problem('printer', { causes }), { ...failed('till', 0), causes }];
  const { entries } = pageOf([site, ...behind], { grouped: true });
  expect(entries[0]!.related.map(({ node }) => node)).toEqual(['till', 'printer']);
});
