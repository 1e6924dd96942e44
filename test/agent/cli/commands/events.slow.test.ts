import { expect, test } from 'vitest';
import type { Reply } from '../../../http/server.ts';
import { startApi } from '../../api/http/harness.ts';
import { fakeAgent, rollcall, Terminal } from '../harness.ts';

const polling = { timeout: 60_000 };

/** A log with events 1 to `count`. */
async function log(count: number) {
  const on = await startApi();
  on.server.flap('web-1', 'critical', count - 1);
  const at = ['--http-addr', on.url('')];
  const events = (...argv: string[]) => rollcall(['events', ...argv, ...at]);
  return { on, at, events };
}

/** Offsets as JSON lines have them; a gap as text, such as `4-6`. */
function offsets(out: string): unknown[] {
  return out
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line))
    .filter((record) => !('Position' in record))
    .map(({ Offset, Gap }) => Offset ?? `${Gap.From}-${Gap.To}`);
}

const json = ['--format', 'json'];
const upTo = (last: number, from = 1) => Array.from({ length: last - from + 1 }, (_, index) => from + index);

test('events prints the newest twenty events, and gaps between them', async () => {
  const { on, events } = await log(2_500);
  expect(offsets((await events(...json)).out)).toEqual(upTo(2_500, 2_481));
  on.server.skip(1_000_000);
  on.server.flap('web-1', 'passing');
  const { code, out } = await events(...json);
  expect(code).toBe(0);
  expect(offsets(out)).toEqual([...upTo(2_500, 2_482), '2501-1000000', 1_000_001]);
  expect(offsets((await events(...json, '--node', 'web-1', '--last', '2')).out)).toEqual([
    2_500,
    '2501-1000000',
    1_000_001,
  ]);
});

test('--after prints all later events, also over several pages', async () => {
  const { events } = await log(2_500);
  expect(offsets((await events('--after', '10', ...json)).out)).toEqual(upTo(2_500, 11));
});

test('a restored snapshot is printed as one gap with its reason', async () => {
  const { on, events } = await log(2);
  on.server.skip(4);
  on.server.flap('web-1', 'passing');
  const { code, out } = await events('--after', '0');
  expect(code).toBe(0);
  expect(out.split('\n').map((line) => line.trim().replace(/^(\d+) .*/, '$1'))).toEqual([
    '1',
    '2',
    '--- gap: events 3 to 4 missing (a snapshot was restored) ---',
    '5',
    '',
  ]);
  const filtered = await events('--after', '0', '--node', 'nobody', ...json);
  expect([filtered.code, offsets(filtered.out)]).toEqual([0, ['3-4']]);
});

test('all filters are sent to the agent', async () => {
  const agent = await fakeAgent(({ path }) =>
    path === '/v1/events/search' ? { body: { Events: [], Gaps: [], Before: 0 } } : undefined,
  );
  const filters = [
    '--kind',
    'node.failed',
    '--kind',
    'node.left',
    '--node',
    'a b',
    '--filter',
    'Node == "a"',
  ];
  expect(await rollcall(['events', ...filters, '--http-addr', agent.address])).toMatchObject({ code: 0 });
  const { query } = agent.requests.findLast(({ path }) => path === '/v1/events/search')!;
  expect(query.getAll('kind')).toEqual(['node.failed', 'node.left']);
  expect([query.get('node'), query.get('filter')]).toEqual(['a b', 'Node == "a"']);
});

test('an invalid request prints the error of the agent', async () => {
  const { events } = await log(2);
  expect(await events('--after', '77')).toEqual({
    code: 1,
    out: '',
    error: 'rollcall: the offset is after the last event\n',
  });
  expect(await events('--follow', '--filter', 'Node =')).toMatchObject({
    code: 1,
    error: expect.stringContaining('Failed to create boolean expression evaluator'),
  });
});

test('--follow resumes after the last record when the connection is lost', async () => {
  const asked: (string | null)[] = [];
  const agent = await fakeAgent(({ path, query }) => {
    if (path === '/v1/events') return { body: '[]' };
    asked.push(query.get('after'));
    const headers = { 'X-Rollcall-Offset': '3', 'X-Rollcall-Log': 'log-1' };
    if (asked.length > 1)
      return { headers, stream: (response) => void response.write('{"Position":12}\n{"Position":13}\n') };
    // Cut in the middle of a record.
    const lines = '{"Position":9}\n{"Gap":{"From":10,"To":11,"Reason":"restored"}}\n{"Schema":1,"Off';
    return { headers, stream: (response) => response.write(lines, () => response.destroy()) };
  });
  const { code, out, error } = await rollcall(
    ['events', '--follow', ...json, '--http-addr', agent.address],
    {},
    3,
  );
  expect([code, out]).toEqual([
    0,
    '{"Position":9}\n{"Gap":{"From":10,"To":11,"Reason":"restored"}}\n{"Position":12}\n',
  ]);
  expect(asked).toEqual([null, '11']);
  expect(error).toMatch(/; retrying\nrollcall: reconnected\n$/);
});

test('events fails at once without an agent, also with --follow', async () => {
  for (const more of [[], ['--follow']]) {
    const { code, error } = await rollcall(['events', ...more, '--http-addr', '127.0.0.1:1']);
    expect([code, error]).toEqual([
      1,
      expect.stringMatching(/^rollcall: cannot connect to the agent at .*refused.*\n$/),
    ]);
  }
});

test('--exec without --follow skips an event whose command fails, and has exit code 1', async () => {
  const { events } = await log(2);
  const { code, out, error } = await events('--after', '0', '--exec', 'test "$ROLLCALL_OFFSET" = 2', ...json);
  expect([code, offsets(out)]).toEqual([1, [1, 2]]);
  expect(error).toBe('rollcall: error: skipped event 1: the command exited with code 1\n');
});

test('--log reads a new event log from its start, after a gap', async () => {
  const { events } = await log(3);
  const read = async (after: string, id: string) =>
    offsets((await events('--after', after, '--log', id, ...json)).out);
  expect(await read('2', 'log-1')).toEqual([3]);
  expect(await read('2', 'old')).toEqual(['0-0', 1, 2, 3]);
  expect(await read('77', 'old')).toEqual(['0-0', 1, 2, 3]);
  expect(await events('--log', 'old')).toMatchObject({
    code: 2,
    error: expect.stringContaining('--log needs --after'),
  });
});

test.each(['--last 2', '--node web-1', '--after 1 --log old'])(
  '--exec gets the id of the log with %s',
  async (options) => {
    const { events } = await log(2);
    const { code, out } = await events(
      ...options.split(' '),
      '--exec',
      'test "$ROLLCALL_LOG" = log-1',
      ...json,
    );
    expect([code, offsets(out).at(-1)]).toEqual([0, 2]);
  },
);

test.each([
  ['--cursor a', true, true],
  ['--cursor a', false, false],
  ['--cursor a --exec true', true, false],
  ['--after 0', true, false],
])('--follow %s, into a pipe: %s, is refused: %s', async (options, isPiped, isRefused) => {
  const { at } = await log(2);
  const terminal = Object.assign(new Terminal(), { isPiped });
  terminal.stop.abort();
  const { run } = await import('../../../../agent/cli/program.ts');
  expect(await run(['events', '--follow', ...options.split(' '), ...at], terminal)).toBe(isRefused ? 2 : 0);
  expect(terminal.error.includes('Use --exec')).toBe(isRefused);
});

test('--cursor resumes after the acknowledged offset, and acknowledges what was printed', async () => {
  const { on, at } = await log(5);
  on.server.cursors.set('a/b', {
    name: 'a/b',
    offset: 2,
    lag: 0,
    taken: false,
    warnAfterMs: 300_000,
    pendingProblems: 0,
  });
  const terminal = new Terminal();
  const { run } = await import('../../../../agent/cli/program.ts');
  const ended = run(['events', '--follow', '--cursor', 'a/b', ...json, ...at], terminal);
  await expect.poll(() => on.server.cursors.get('a/b')?.offset, polling).toBe(5);
  on.server.skip(8);
  await expect.poll(() => on.server.cursors.get('a/b')?.offset, polling).toBe(8);
  terminal.stop.abort();
  expect(await ended).toBe(0);
  expect(offsets(terminal.out)).toEqual([3, 4, 5, '6-8']);
});

test('an event whose command fails, and all later ones, are not acknowledged until the event is skipped', async () => {
  const { on, at } = await log(4);
  on.server.cursors.set('p', {
    name: 'p',
    offset: 1,
    lag: 0,
    taken: false,
    warnAfterMs: 300_000,
    pendingProblems: 0,
  });
  const terminal = new Terminal();
  const { run } = await import('../../../../agent/cli/program.ts');
  const argv = ['events', '--follow', '--cursor', 'p', '--exec', 'test "$ROLLCALL_OFFSET" != 3', ...at];
  const ended = run(argv, terminal);
  await expect
    .poll(() => terminal.error, polling)
    .toMatch(/^rollcall: warning: event 3: .*exited with code 1; retrying in 1 s/);
  await expect.poll(() => on.server.cursors.get('p')?.offset, polling).toBe(2);
  terminal.stop.abort();
  expect(await ended).toBe(0);
  expect(on.server.cursors.get('p')?.offset).toBe(2);
  const second = new Terminal();
  const skipping = run([...argv, '--exec-attempts', '1'], second);
  await expect.poll(() => on.server.cursors.get('p')?.offset, polling).toBe(4);
  second.stop.abort();
  expect([await skipping, second.error]).toEqual([1, expect.stringContaining('error: skipped event 3')]);
});

test('after a gap, --open prints the open problems that began in the gap', async () => {
  const opened = (Offset: number) => ({ Offset, Kind: 'problem.opened', Evidence: { ID: `${Offset}` } });
  const lines = (...records: object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
  const gap = { Gap: { From: 5, To: 20, Reason: 'trimmed' } };
  const replies: Record<string, Reply> = {
    '/v1/events/cursors/pager': { body: { Name: 'pager', Offset: 4, PendingProblems: 0 } },
    '/v1/events': { body: lines(opened(21), { Position: 21 }) },
    '/v1/events/problems': { body: lines(opened(3), opened(9), opened(21), { Position: 21 }) },
    '/v1/events/stream': {
      stream: (response) => response.write(lines({ Position: 4, Takeover: true }, gap, opened(21))),
    },
  };
  const agent = await fakeAgent(({ path }) => replies[path]);
  const terminal = new Terminal();
  const { run } = await import('../../../../agent/cli/program.ts');
  const argv = ['events', '--follow', '--open', '--cursor', 'pager', ...json, '--http-addr', agent.address];
  const ended = run(argv, terminal);
  await expect.poll(() => offsets(terminal.out), polling).toEqual(['5-20', 9, 21]);
  terminal.stop.abort();
  await ended;
});

test('--follow warns about a check that does not exist', async () => {
  const { at } = await log(2);
  const terminal = new Terminal();
  const { run } = await import('../../../../agent/cli/program.ts');
  const ended = run(['events', '--follow', '--check', 'falp', ...at], terminal);
  await expect.poll(() => terminal.error, polling).toContain('unknown service or check "falp"');
  terminal.stop.abort();
  await ended;
});

test('--status does not hide the problems, whose events alone have a status for a missing host', async () => {
  const agent = await fakeAgent(() => ({ body: { Events: [], Gaps: [], Before: 0 } }));
  await rollcall(['events', '--status', 'critical', '--http-addr', agent.address]);
  expect([...agent.requests[0]!.query.keys()]).toEqual(['status', 'limit', 'before']);
});

test('events rejects options that exclude each other', async () => {
  expect(await rollcall(['events', '--cursor', 'a'])).toMatchObject({ code: 2 });
  expect(await rollcall(['events', '--cursor', 'a', '--after', '1'])).toMatchObject({ code: 2 });
  expect(await rollcall(['events', '--local', '--after', '5'])).toMatchObject({ code: 2 });
});

test('--local prints the events that the agent received by gossip, also with --follow', async () => {
  const local = { Kind: 'node.failed', Node: 'web-1', Omitted: 0 };
  const agent = await fakeAgent(({ path }) =>
    path === '/v1/events/local'
      ? { body: [local] }
      : { stream: (response) => response.end(`${JSON.stringify(local)}\n`) },
  );
  const at = ['--http-addr', agent.address, ...json];
  const list = await rollcall(['events', '--local', '--last', '5', '--node', 'web-1', ...at]);
  expect(JSON.parse(list.out)).toEqual(local);
  expect([...agent.requests[0]!.query].join(' ')).toBe('node,web-1 limit,5');
  const follow = await rollcall(['events', '--local', '--follow', ...at], {}, 3);
  expect(
    follow.out
      .split('\n')
      .slice(0, 3)
      .map((line) => Object.keys(JSON.parse(line))[0]),
  ).toEqual(['Kind', 'Gap', 'Kind']);
});

test('a misspelled node without events is an error with a suggestion', async () => {
  const { events } = await log(2);
  expect(await events('--node', 'wbe-1')).toEqual({
    code: 1,
    out: '',
    error: 'rollcall: unknown node "wbe-1": did you mean "web-1"?\n',
  });
});

test('a filter finds events anywhere in the log', async () => {
  const { on, events } = await log(2);
  on.server.flap('web-2', 'critical', 10_050);
  expect(offsets((await events(...json, '--node', 'web-1')).out)).toEqual([1, 2]);
  expect(offsets((await events(...json, '--filter', 'Node == "web-1"')).out)).toEqual([1, 2]);
});
