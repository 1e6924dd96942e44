import { expect, test } from 'vitest';
import { run } from '../../../../agent/cli/program.ts';
import { ask, fakeAgent, rollcall, similar, Terminal } from '../harness.ts';

const check = (Node: string, CheckID: string, Status: string, more: object = {}) => ({
  Node,
  CheckID,
  Name: CheckID,
  Status,
  Output: '',
  ServiceID: '',
  ...more,
});

test('checks prints the catalog, worst status first, with one line of output', async () => {
  const agent = await fakeAgent(({ path }) =>
    path === '/v1/health/state/any'
      ? {
          body: [
            check('a', 'disk', 'passing'),
            check('b', 'http', 'critical', {
              ServiceID: 'shop',
              Output: 'HTTP GET\u001b[2J 500\nmore',
              LastChange: '2026-11-22T03:12:00.000Z',
            }),
            check('a', 'load', 'critical', { RollcallStatus: 'pending' }),
            check('c', '_node_maintenance', 'critical', { RollcallStatus: 'maintenance', Notes: 'kernel' }),
          ],
        }
      : undefined,
  );
  const { out } = await rollcall(['checks', '--http-addr', agent.address]);
  expect(out.split('\n')).toEqual([
    'Status       Node  Service  Check              Since                     Output',
    'critical     b     shop     http               2026-11-22T03:12:00.000Z  HTTP GET\ufffd[2J 500',
    'maintenance  c              _node_maintenance                            kernel',
    'pending      a              load',
    'passing      a              disk',
    '',
  ]);
});

test('--local prints the checks of the agent', async () => {
  const agent = await fakeAgent(({ path }) =>
    path === '/v1/agent/checks' ? { body: { disk: check('a', 'disk', 'pending') } } : undefined,
  );
  const { out } = await rollcall(['checks', '--local', '--format', 'json', '--http-addr', agent.address]);
  expect(JSON.parse(out)).toEqual([check('a', 'disk', 'pending')]);
});

test('a status from before the start of the agent has its age', async () => {
  const restored = { Restored: true, LastResult: new Date(Date.now() - 3_600_000).toISOString() };
  const agent = await fakeAgent(({ path }) =>
    path === '/v1/agent/checks' ? { body: { disk: check('a', 'disk', 'passing', restored) } } : undefined,
  );
  const { out } = await rollcall(['checks', '--local', '--http-addr', agent.address]);
  expect(out).toMatch(/^passing \(1 h old\) {2}a {3,}disk/m);
});

test('an error of the agent is printed, with exit code 1', async () => {
  const agent = await fakeAgent(() => ({ status: 500, body: 'No known Consul servers' }));
  expect(await rollcall(['checks', '--http-addr', agent.address])).toEqual({
    code: 1,
    out: '',
    error: expect.stringMatching(/^rollcall: No server is reachable\n`sudo rollcall doctor`/),
  });
});

test('an unknown status is wrong usage', async () => {
  const agent = await fakeAgent(() => ({ body: [] }));
  const { code, error } = await rollcall(['checks', '--status', 'fine', '--http-addr', agent.address]);
  expect([code, error]).toEqual([2, expect.stringContaining('Allowed choices are')]);
});

const health = (rows: readonly object[]) => ({ 'GET /v1/health/state/any': { body: rows } });

test('on a terminal of 80 columns each line fits, the output is cut, and times are ages', async () => {
  const service = {
    ServiceID: 'payments-frontend',
    LastChange: new Date(Date.now() - 725_000).toISOString(),
  };
  const rows = [
    check('production-web-frontend-01', 'http', 'critical', { ...service, Output: 'x'.repeat(300) }),
    check('production-web-frontend-02', 'http', 'passing', service),
  ];
  const agent = await fakeAgent(({ path }) => health(rows)[`GET ${path}` as keyof ReturnType<typeof health>]);
  const display = { columns: 80, rows: 24, colors: false };
  const { out } = await rollcall(['checks', '--http-addr', agent.address], {}, undefined, display);
  const lines = out.trimEnd().split('\n');
  expect(lines.map((line) => line.length <= 80)).toEqual([true, true, true]);
  expect(lines[1]).toMatch(/^critical {2}production-web-frontend-01 .* 12 min ago {2}x+…$/);
  const colored = await rollcall(['checks', '--http-addr', agent.address], {}, undefined, {
    ...display,
    colors: true,
  });
  expect(colored.out).toContain('\u001b[32mpassing\u001b[39m ');
});

test('a name selects a node, a service or a check, and shows its whole output', async () => {
  const rows = [
    check('a', 'http', 'critical', { ServiceID: 'shop-1', ServiceName: 'shop', Output: 'one\ntwo' }),
    check('b', 'disk', 'passing'),
  ];
  for (const name of ['a', 'shop', 'shop-1', 'http']) {
    const { out } = await ask(health(rows), ['checks', name]);
    expect(out.split('\n').slice(1)).toEqual([
      'critical  a     shop-1   http          one',
      '',
      'a/http',
      '  | one',
      '  | two',
      '',
    ]);
  }
  const { code, error } = await ask({ ...health([]), ...similar('shop') }, ['checks', 'shpo']);
  expect([code, error]).toEqual([
    1,
    'rollcall: unknown node, service or check "shpo": did you mean "shop"?\n',
  ]);
});

test('--watch repeats the list until a signal', async () => {
  const terminal = new Terminal();
  let reads = 0;
  const agent = await fakeAgent(({ path }) => {
    if (path !== '/v1/health/state/any') return undefined;
    if (++reads === 4) terminal.stop.abort();
    return { body: [check('a', 'disk', 'passing')] };
  });
  expect(await run(['checks', '--watch', '1ms', '--http-addr', agent.address], terminal)).toBe(0);
  expect(terminal.out.match(/passing/g)).toHaveLength(3);
});

test('an output that is not fresh has its age', async () => {
  const output = (OutputLive: boolean, ageMs: number) => ({
    Output: '0 % used',
    OutputLive,
    OutputTime: new Date(Date.now() - ageMs).toISOString(),
  });
  const rows = [
    check('a', 'disk', 'passing', output(true, 0)),
    check('b', 'disk', 'passing', output(true, 690_000)),
    check('c', 'disk', 'passing', output(false, 690_000)),
  ];
  const { out } = await ask(health(rows), ['checks']);
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => line.split(/ {2,}/).at(-1)),
  ).toEqual(['Output', '0 % used', '(12 min old) 0 % used', '(up to 12 min old) 0 % used']);
});

test('NAMESPACE/NAME finds the check of a workload, unless several have that name', async () => {
  const rows = [
    'deployment/shop/cart',
    'deployment/workshop/cart',
    'deployment/shop/web',
    'cronjob/shop/web',
  ].map((item) => check('prod', `kubernetes:${item}`, 'critical'));
  const answers = { ...health(rows), 'GET /v1/health/node/prod': { body: rows } };
  for (const name of ['shop/cart', 'deployment/shop/cart'])
    expect(JSON.parse((await ask(answers, ['checks', name, '--format', 'json'])).out)).toEqual([rows[0]]);
  expect((await ask(answers, ['checks', 'shop/web'])).error).toMatch(
    /several checks.*prod.kubernetes:cronjob/,
  );
});
