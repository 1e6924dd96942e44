/** The line `Affects:`, with which a message names what it stands for. */
import { expect, test } from 'vitest';
import { Scenario } from '../../scenario.ts';

const onDb = { depends_on: [{ node: 'db' }] };

/** The messages since the last call, as the receiver, the title and the line `Affects:`. */
function messages(run: Scenario): string[][] {
  return run.sent.splice(0).map((queued) => {
    const { title, text } = run.render(queued);
    return [queued.receiver, title, ...text.split('\n').filter((line) => line.startsWith('Affects:'))];
  });
}

/** The host `db` and these checks, which depend on it, fail at once. */
function failWithDb(run: Scenario, ids: readonly string[]): void {
  run.fleet.addHost('db');
  for (const id of ids) run.fleet.setCheck('web', id, 'passing', onDb);
  run.seconds(90);
  run.fleet.fail('db');
  for (const id of ids) run.fleet.setCheck('web', id, 'critical', onDb);
  run.seconds(60);
}

test('the message about a dead Kubernetes node names the workloads of the team', () => {
  const run = new Scenario({ receiver: 'ops', match: { check: '*/shop/*' } });
  for (const node of ['node-1', 'node-3']) run.fleet.addHost(node, { site: 'prod', isNode: true });
  run.seconds(90);
  run.fleet.fail('node-3');
  run.fleet.setItem('web', 'node/node-3', 'critical', ['node-3']);
  run.seconds(330);
  expect(messages(run)).toEqual([]);
  for (const name of ['deployment/shop/cart', 'deployment/mail/smtp'])
    run.fleet.setItem('web', name, 'critical', ['node-3']);
  run.seconds(60);
  expect(messages(run)).toEqual([
    ['ops', 'node-3 has failed', 'Affects: kubernetes:deployment/shop/cart on web'],
  ]);
});

test('each team reads the dependents because of which it gets the message', () => {
  const run = new Scenario(
    { receiver: 'ops', match: { check: 'cart' } },
    { receiver: 'boss', match: { check: 'mail' } },
  );
  failWithDb(run, ['cart', 'mail', 'wiki']);
  expect(messages(run).sort()).toEqual([
    ['boss', 'db has failed', 'Affects: mail on web'],
    ['ops', 'db has failed', 'Affects: cart on web'],
  ]);
});

test('the line has five names of at most 100 characters, and counts the rest', () => {
  const run = new Scenario();
  failWithDb(
    run,
    Array.from({ length: 40 }, (_, n) => `cart-${n}-${'x'.repeat(200)}`),
  );
  const line = messages(run)[0]![2]!;
  expect(line).toMatch(/^Affects: (cart-[^,]{1,88} on web, ){4}cart-[^,]{1,88} on web and 35 more$/);
});

test('a problem that began before its root is named only to those who are told because of it', () => {
  const run = new Scenario({ receiver: 'ops', match: { check: 'cart' } }, { receiver: 'boss' });
  run.fleet.addHost('db');
  run.fleet.setCheck('web', 'cart', 'critical', onDb);
  run.seconds(600);
  messages(run);
  run.fleet.fail('db');
  run.seconds(60);
  expect(messages(run).sort()).toEqual([
    ['boss', 'db has failed'],
    ['ops', 'db has failed', 'Affects: cart on web'],
  ]);
});

test('the message about a site names the selected hosts, or else the selected instances', () => {
  const run = new Scenario(
    { receiver: 'ops', match: { node: 'till-*' } },
    { receiver: 'boss', match: { service: 'pay' } },
  );
  for (const node of ['till-1', 'till-2']) run.fleet.addHost(node, { site: 'lisbon' });
  run.fleet.addService('till-1', 'pay');
  run.seconds(90);
  run.fleet.failSite('lisbon');
  run.seconds(60);
  expect(messages(run).sort()).toEqual([
    ['boss', 'Site lisbon is unreachable', 'Affects: service pay on till-1'],
    ['ops', 'Site lisbon is unreachable', 'Affects: till-1, till-2'],
  ]);
});

test('a message names the failing one of several checks and its note, and the services of a failed host', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  const script = { name: 'Accepts writes', serviceId: 'a', notes: 'Call Ada' };
  const messageAfter = (change: () => void) => {
    change();
    run.seconds(90);
    const { title, text } = run.render(run.sent.at(-1)!);
    return [title, ...text.split('\n').filter((line) => /^(Affects|Check|Note):/.test(line))];
  };
  expect([
    messageAfter(() => run.check('writes', { ...script, status: 'critical', output: 'OOM' })),
    messageAfter(() => run.check('writes', { ...script, status: 'passing' })),
    messageAfter(() => run.fsm.failed('web', 1)),
  ]).toEqual([
    ['shop on web is down: OOM', 'Check: Accepts writes', 'Note: Call Ada'],
    ['Accepts writes (shop) on web has recovered after 2 min'],
    ['web has failed', 'Affects: shop'],
  ]);
});
