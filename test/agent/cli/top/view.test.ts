import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import type { ApiCheck } from '../../../../agent/cli/commands/checks.ts';
import { Api } from '../../../../agent/cli/http-api.ts';
import { widthOf } from '../../../../agent/cli/output/width.ts';
import { ClusterData } from '../../../../agent/cli/top/cluster-data.ts';
import { TopView } from '../../../../agent/cli/top/view.ts';
import type { ClusterStatus, ServerState } from '../../../../agent/http/ui/cluster-status-schemas.ts';
import { noProblems, problem } from '../../ui/problem.ts';

function top(Output = '') {
  const data = new ClusterData(new Api('127.0.0.1'), 2_000);
  data.checks.value = Array.from(
    { length: 100 },
    (_, n) => ({ Node: `web-${n}`, CheckID: 'disk', ServiceName: '', Status: 'passing', Output }) as ApiCheck,
  );
  const view = new TopView(data);
  view.press('2');
  const render = (columns = 80) =>
    view.render({ columns, rows: 24, colors: true }, data.status.readAtMs).join('\n');
  const press = (...keys: string[]) => {
    render();
    for (const key of keys) expect(view.press(key)).toBe(true);
    return stripVTControlCharacters(render());
  };
  return { data, render, press };
}

test('the details of a problem say who was notified', () => {
  const { data, press } = top();
  data.problems.value = {
    ...noProblems,
    Problems: [problem({ Kind: 'node', Status: 'missing', Notified: ['ops'] })],
  };
  expect(press('1')).toMatch(/1 problem;.*> missing +web-1/s);
  expect(press('ENTER')).toContain('Notified ops');
});

test('a list of problems that cannot be read any more does not look empty', () => {
  const { data, press } = top();
  data.problems.value = noProblems;
  expect(press('1')).toContain('Everything is passing');
  data.problems.error = 'Permission denied';
  expect(press()).not.toMatch(/Everything is passing|no problems/);
});

test('the selection stays on its row when the order changes', () => {
  const { data, press } = top();
  expect(press('END', 'UP')).toMatch(/^> passing +web-98/m);
  data.checks.value = data.checks.value!.toReversed();
  expect(press()).toMatch(/^> passing +web-98/m);
});

test('keys such as q and 2 are text while a filter is typed', () => {
  const { press } = top();
  expect(press('/', '4', '2', 'q')).toContain('No checks match');
  expect(press('BACKSPACE', 'ENTER')).toMatch(/web-42.*1 of 1$/s);
  expect(press('ESCAPE')).toContain('1 of 100');
});

test('without a leader the screen says STALE and nothing is green', () => {
  const { data, render } = top();
  expect(render()).toContain('\u001b[32m');
  data.status.value = {
    Leader: '',
    Servers: [
      { State: 'alive' },
      { State: 'failed' },
      { State: 'failed' },
    ] as readonly Partial<ServerState>[],
  } as ClusterStatus;
  expect(render()).toContain('STALE: no leader, 2 of 3 servers are gone');
  expect(render()).not.toContain('\u001b[32m');
});

test.each([80, 30])('long outputs with control characters stay within %i columns', (columns) => {
  const { render, press } = top(`\u001b[2J${'満'.repeat(300)}`);
  for (const key of ['HOME', 'ENTER']) {
    press(key);
    expect(render(columns)).not.toContain('\u001b[2J');
    expect(
      stripVTControlCharacters(render(columns))
        .split('\n')
        .filter((line) => widthOf(line) > columns),
    ).toEqual([]);
  }
});
