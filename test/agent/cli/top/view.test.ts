import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import type { ClusterStatus, ServerState } from '../../../../agent/api/http/ui/cluster-status-schemas.ts';
import { Api } from '../../../../agent/cli/http-api.ts';
import { printable } from '../../../../agent/cli/output/own-sequences.ts';
import { widthOf } from '../../../../agent/cli/output/width.ts';
import { ClusterData } from '../../../../agent/cli/top/cluster-data.ts';
import { TopView } from '../../../../agent/cli/top/view.ts';
import type { ApiProblem } from '../../../../proto/schema/api/problem.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { ListedCheck, ListedNode, ListPage } from '../../../../proto/schema/lists.ts';
import { countProblems } from '../../../../proto/wording/problem-summary.ts';
import { noProblems, problem } from '../../ui/problem.ts';
import { fakeAgent } from '../harness.ts';

function checkPage(Rows: readonly ListedCheck[], Matching = Rows.length): ListPage<ListedCheck> {
  const Statuses = [{ Status: 'passing', Count: Matching }];
  return { Rows, Matching, Total: Matching, Statuses, Groups: [], GroupCount: 0, Choices: null };
}

function problemPage(...Problems: ApiProblem[]) {
  const Rows = Problems.map((Problem) => ({
    Problem,
    NodeKind: 'host' as const,
    Group: null,
    Related: [],
    RelatedCount: 0,
  }));
  return { Counts: countProblems({ ...noProblems, Problems }), Matching: Rows.length, Rows };
}

function top(Output = '', address = '127.0.0.1') {
  const data = new ClusterData(new Api(address), 600_000);
  const check = { ID: 'disk', ServiceName: '', Status: 'passing', Output };
  data.checks.value = checkPage(
    Array.from({ length: 100 }, (_, n) => ({ ...check, Node: `web-${n}` }) as ListedCheck),
  );
  const view = new TopView(data);
  view.press('2');
  const render = (columns = 80) =>
    view.render({ columns, rows: 24, colors: true }, data.status.readAtWallMs).join('\n');
  const press = (...keys: string[]) => {
    render();
    for (const key of keys) expect(view.press(key)).toBe(true);
    return stripVTControlCharacters(render());
  };
  return { data, render, press };
}

test('the details of a problem say who was notified', () => {
  const { data, press } = top();
  data.problems.value = problemPage(problem({ Kind: 'node', Status: 'missing', Notified: ['ops'] }));
  expect(press('1')).toMatch(/1 problem;.*> missing +web-1/s);
  expect(press('return')).toContain('Notified ops');
});

test.for([
  ['maintenance.started', 'kernel update', '"By":"Ann"'],
  ['silence.changed', 'Ann added the silence', 'Ann added the silence'],
])('the details of the event %s name its author', ([Kind, Output, shown]) => {
  const { data, press } = top();
  const Evidence = { By: 'Ann', AccessorID: 'a1' };
  const event = { Offset: 7, Time: '2027-01-04T10:00:00Z', Node: 'web-1', Service: '', Check: '', To: '' };
  press('4');
  data.events.value = [{ ...event, Kind, Output, Evidence } as unknown as HealthEvent];
  expect(press('return').split('Event 7')[1]).toContain(shown);
});

test('a list of problems that cannot be read any more does not look empty', () => {
  const { data, press } = top();
  data.problems.value = problemPage();
  expect(press('1')).toContain('Everything is passing');
  data.problems.error = 'Permission denied';
  expect(press()).not.toMatch(/Everything is passing|no problems/);
});

test('the heading counts remote hosts, and counts a running host that gossip cannot reach as alive', () => {
  const { data, press } = top();
  const Members = ['dead', 'behind-nat', 'now-remote'].map((Name) => ({
    Name,
    State: 'failed',
    Since: '',
    RttMs: null,
  }));
  data.gossip.value = { Agent: 's1', Counts: { alive: 1, failed: 3 }, HealthScore: 0, Members };
  data.unreachable.value = new Set(['behind-nat']);
  const Statuses = [
    { Status: 'warning', Count: 1 },
    { Status: 'shutdown', Count: 2 },
  ];
  data.remote.value = { ...checkPage([]), Statuses, Rows: [{ Name: 'now-remote' } as ListedNode] };
  expect(press()).toContain('Members  3 alive, 1 failed, 2 left');
});

test('the selection stays on its row when the order changes', () => {
  const { data, press } = top();
  expect(press('end', 'up')).toMatch(/^> passing +web-98/m);
  data.checks.value = checkPage(data.checks.value!.Rows.toReversed());
  expect(press()).toMatch(/^> passing +web-98/m);
});

test('keys such as q and 2 are text while a filter is typed', () => {
  const { data, press } = top();
  data.checks.value = checkPage([]);
  expect(press('/', '4', '2', 'q')).toMatch(/No checks match.*Filter: 42q_/s);
  expect(press('backspace', 'return')).toContain('Esc clear "42"');
  expect(press('escape')).toContain('/ filter');
});

test('a list that is cut off says so, and the counts are those of all checks', () => {
  const { data, press } = top();
  data.checks.value = checkPage(data.checks.value!.Rows, 50_000);
  expect(press()).toMatch(/50000 passing.*1 of the worst 100 of 50000$/s);
  data.checks.value = checkPage([], 50_000);
  expect(press()).toContain('Waiting for the checks');
});

test('only the rows of the open tab are read, and the servers apply the filter at once', async () => {
  const agent = await fakeAgent(() => undefined);
  const { data, press } = top('', agent.address);
  const asked = () =>
    agent.requests.map(({ path, query }) => `${path} ${query.get('q')} ${query.get('limit')}`);
  const stop = new AbortController();
  const polling = data.poll(stop.signal, () => {});
  await expect.poll(asked, { timeout: 60_000 }).toContain('/v1/lists/problems null 0');
  press('/', 'x');
  await expect.poll(asked, { timeout: 60_000 }).toContain('/v1/lists/checks x 200');
  stop.abort();
  await polling;
  expect(asked().filter((line) => !/^\/v1\/(status|lists)\//.test(line))).toEqual([]);
});

test('without a leader the screen says STALE and nothing is green', () => {
  const { data, render } = top();
  expect(printable(render())).toContain('\u001b[32m');
  data.status.value = {
    Leader: '',
    Servers: [
      { State: 'alive' },
      { State: 'failed' },
      { State: 'failed' },
    ] as readonly Partial<ServerState>[],
  } as ClusterStatus;
  expect(render()).toContain('STALE: no leader, 2 of 3 servers are gone');
  expect(printable(render())).not.toContain('\u001b[32m');
});

test.each([80, 30])('long outputs with control characters stay within %i columns', (columns) => {
  const { render, press } = top(`\u001b[2J${'満'.repeat(300)}`);
  for (const key of ['home', 'return']) {
    press(key);
    expect(render(columns)).not.toContain('\u001b[2J');
    expect(
      stripVTControlCharacters(render(columns))
        .split('\n')
        .filter((line) => widthOf(line) > columns),
    ).toEqual([]);
  }
});
