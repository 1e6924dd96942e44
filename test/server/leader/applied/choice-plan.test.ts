/** Whether a receiver gets the default routes is stored when it is added. */
import { describe, expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { reloadRefusal } from '../../../../server/leader/applied/choice-plan.ts';
import { TestCluster, until } from '../../cluster.ts';
import { setCheck } from '../../notify/commands.ts';
import { TestReceivers } from '../../notify/receivers.ts';
import { chat, target } from '../../notify/teams.ts';
import { restoreSnapshot, saveSnapshot } from '../../snapshots.ts';

const [ops, acme, team] = [chat('ops'), chat('acme'), chat('team')];
const on = (receiver: typeof ops) => ({ ...receiver, default: true });
const off = (receiver: typeof ops) => ({ ...receiver, default: false });
const toAcme = { receiver: 'acme', match: { node: 'acme-*' } };
const refusal = /"acme" should get.*`default: true`.*`default: false`/;

/** The files of one `rollcall apply --prune`. `named` are the `receivers` of a target. */
type Files = NotifySettings & { readonly named?: string[] };

let clusters = 0;

async function start(inFiles: NotifySettings = {}, commandLevel = commandLevels.supported) {
  const cluster = new TestCluster(`choices ${++clusters}`);
  const receivers = new TestReceivers(inFiles);
  cluster.notify = () => receivers;
  cluster.appliedNotify = {
    files: () => [],
    admit: async (resolved) => ({ resolved, secrets: [] }),
    makeReceiver: (config) => receivers.makeReceiver(config),
    ping: async () => {},
  };
  const server = await cluster.grow(1, { commandLevel });
  await cluster.settle(1_000);
  const done = async <T>(call: Promise<T>) => {
    const result = await until(cluster, call);
    await cluster.settle(500);
    return result;
  };
  const restart = async (files?: NotifySettings) => {
    await server.stop();
    if (files) receivers.configure(files);
    await server.start();
    await cluster.leader();
    await cluster.settle(3_000);
  };
  let failures = 0;
  return {
    cluster,
    server,
    done,
    restart,
    apply: ({ named, ...notify }: Files) =>
      done(
        server.rpc.call('fleet.put', {
          definitions: named
            ? [{ kind: 'targets', source: JSON.stringify(target('shop', { receivers: named })) }]
            : [],
          ...{ notify: JSON.stringify(notify), prune: true, dryRun: false, by: '' },
        }),
      ),
    reloadRefusal: (files: NotifySettings) =>
      reloadRefusal(server.consensus.fsm.state, server.server.notifyRules.config(), notifyConfigOf(files)),
    async upgrade() {
      Object.assign(server.config, { commandLevel: commandLevels.supported });
      await restart();
    },
    finalize: () =>
      done(server.consensus.raftNode.propose({ kind: 'level.raise', level: commandLevels.supported })),
    /** Returns the receivers that are notified of a new failure that nothing names them for. */
    async readers() {
      const node = `payroll-${++failures}`;
      await done(
        server.rpc.call('catalog.write', { body: setCheck(node, 'critical'), idempotencyKey: null }),
      );
      await cluster.settle(15_000);
      const about = receivers.received.filter(({ alerts }) => alerts.some((each) => each.node === node));
      return [...new Set(about.map(({ receiver }) => receiver))].sort();
    },
    /** Returns the receivers that are warned when `broken` cannot be notified of a failure. */
    async warnedOf(broken: string) {
      receivers.answer = ({ receiver }) =>
        receiver === broken ? { kind: 'retry', reason: 'HTTP 500' } : { kind: 'delivered', detail: '' };
      const body = setCheck('payroll', 'critical');
      await done(server.rpc.call('catalog.write', { body, idempotencyKey: null }));
      await cluster.settle(100_000);
      const about = receivers.received.filter(({ alerts }) => alerts[0]?.check === '_server_delivery');
      return [...new Set(about.map(({ receiver }) => receiver))].sort();
    },
  };
}

test.each<[string, Files[], string[] | RegExp]>([
  ['a second receiver', [{ receivers: [ops] }, { receivers: [acme, ops] }], refusal],
  ['two at once', [{ receivers: [ops, acme] }], refusal],
  ['one that a definition only leaves out', [{ receivers: [ops, acme], named: ['!acme'] }], refusal],
  ['one with either key', [{ receivers: [ops, off(acme), on(team)] }], ['ops', 'team']],
  [
    'one that a definition names',
    [{ receivers: [ops] }, { receivers: [acme, ops], named: ['acme'] }],
    ['ops'],
  ],
  ['its definition goes', [{ receivers: [ops, acme], named: ['acme'] }, { receivers: [acme, ops] }], ['ops']],
  ['its route goes', [{ receivers: [ops, acme], routes: [toAcme] }, { receivers: [ops, acme] }], ['ops']],
  ['its key goes', [{ receivers: [ops, off(acme)] }, { receivers: [ops, acme] }], ['ops']],
  [
    'it gets the key',
    [{ receivers: [ops, acme], routes: [toAcme] }, { receivers: [ops, on(acme)] }],
    ['acme', 'ops'],
  ],
  [
    'it is left alone',
    [{ receivers: [ops, acme], routes: [toAcme] }, { receivers: [acme] }],
    /nobody would be notified of the/,
  ],
  [
    'all routes go, and each receiver came with one',
    [{ receivers: [ops, acme], routes: [toAcme, { receiver: 'ops' }] }, { receivers: [ops, acme] }],
    /nobody would be notified of the/,
  ],
  [
    'the first receiver is named later',
    [
      { receivers: [ops] },
      { receivers: [ops, acme], routes: [toAcme, { ...toAcme, receiver: 'ops' }], named: ['ops'] },
    ],
    ['ops'],
  ],
  [
    'both are renamed',
    [
      { receivers: [ops, off(acme)] },
      {
        receivers: [
          { ...acme, name: 'a' },
          { ...ops, name: 'b' },
        ],
      },
    ],
    ['b'],
  ],
  [
    'both return after a wrong --prune',
    [{ receivers: [ops, acme], routes: [toAcme] }, { receivers: [team] }, { receivers: [acme, ops] }],
    ['ops'],
  ],
  [
    'another receiver takes a pruned name',
    [{ receivers: [ops, on(acme)] }, { receivers: [ops] }, { receivers: [ops, { ...team, name: 'acme' }] }],
    refusal,
  ],
])('%s', async (_, steps, expected) => {
  const { apply, readers } = await start();
  for (const files of steps.slice(0, -1)) await apply(files);
  const last = apply(steps.at(-1)!);
  if (expected instanceof RegExp) return expect(last).rejects.toThrow(expected);
  await last;
  expect(await readers()).toEqual(expected);
});

test('the web page needs the key for a further receiver', async () => {
  const { server, done, readers } = await start();
  const add = (receiver: object) =>
    done(
      server.rpc.call('receiver.put', {
        source: JSON.stringify(receiver),
        seen: null,
        dryRun: false,
        by: '',
      }),
    );
  await add(ops);
  await expect(add(acme)).rejects.toThrow(refusal);
  await add(off(acme));
  expect(await readers()).toEqual(['ops']);
});

test('an export changes nothing, and gives a new cluster the same choices', async () => {
  const [first, second] = [await start(), await start()];
  await first.apply({ receivers: [ops] });
  await first.apply({ receivers: [acme, ops], routes: [toAcme] });
  const exported = JSON.parse(
    (await first.done(first.server.rpc.call('fleet.list', { withSecrets: false }))).notify!,
  );
  expect((await first.apply(exported)).changes).toEqual([]);
  const receivers = exported.receivers.map(({ name }: typeof ops) => chat(name));
  await second.apply({ ...exported, receivers });
  expect(await second.readers()).toEqual(['ops']);
});

describe('a receiver that came with a route', () => {
  const files = { receivers: [on(ops), on(team), acme], routes: [toAcme] };

  test.each<[string, NotifySettings, string[]]>([
    ['is not warned of a broken receiver', files, ['ops']],
    ['is warned if no other receiver works', { ...files, receivers: [on(team), acme] }, ['acme']],
    [
      'is warned if it gets all critical problems',
      { ...files, routes: [{ receiver: 'acme', match: { severity: 'critical' } }] },
      ['acme', 'ops'],
    ],
  ])('%s', async (_, settings, expected) => {
    const applied = await start();
    await applied.apply(settings);
    expect(await applied.warnedOf('team')).toEqual(expected);
    expect(await (await start(settings)).warnedOf('team')).toEqual(expected);
  });

  test('is still warned after an upgrade, and its export has no `default`', async () => {
    const { server, done, apply, upgrade, finalize, warnedOf } = await start({}, commandLevels.previous);
    await apply(files);
    await upgrade();
    await finalize();
    const { notify } = await done(server.rpc.call('fleet.list', { withSecrets: false }));
    expect(notify).not.toContain('"default":false');
    await apply(JSON.parse(notify!));
    expect(await warnedOf('team')).toEqual(['acme', 'ops']);
  });
});

describe("in a server's files", () => {
  test('a further receiver is refused by a reload, and gets nothing after a restart', async () => {
    const { server, cluster, reloadRefusal, restart, readers } = await start({ receivers: [ops, team] });
    expect(reloadRefusal({ receivers: [team, ops] })).toBeNull();
    expect(reloadRefusal({ receivers: [ops, team, acme], routes: [toAcme] })).toBeNull();
    expect(reloadRefusal({ receivers: [acme, ops, team] })).toMatch(refusal);
    await restart({ receivers: [acme, ops, team] });
    expect(await readers()).toEqual(['ops', 'team']);
    await cluster.settle(30_000);
    expect(
      [...server.consensus.fsm.state.serverWarnings.values()].map(({ output }) => output),
    ).toContainEqual(expect.stringMatching(refusal));
  });

  test('a restore into a new cluster brings the choices', async () => {
    const first = await start({ receivers: [ops, acme], routes: [toAcme] });
    await first.restart({ receivers: [ops, acme] });
    const second = await start({ receivers: [ops, acme] });
    await second.done(
      restoreSnapshot(second.server.rpc, 'r', await first.done(saveSnapshot(first.server.rpc))),
    );
    await second.cluster.settle(120_000);
    expect([await first.readers(), await second.readers()]).toEqual([['ops'], ['ops']]);
  });
});

describe('an upgrade', () => {
  test('keeps what the receivers in the files get, and these can then be applied', async () => {
    const { restart, upgrade, finalize, apply, readers } = await start(
      { receivers: [ops, team, acme], routes: [toAcme] },
      commandLevels.previous,
    );
    const files = { receivers: [acme, ops, team], routes: [] };
    await restart(files);
    await upgrade();
    expect(await readers()).toEqual(['ops', 'team']);
    await finalize();
    expect(await readers()).toEqual(['ops', 'team']);
    await apply({ receivers: files.receivers });
    expect((await apply({ receivers: files.receivers })).changes).toEqual([]);
    expect(await readers()).toEqual(['ops', 'team']);
  });

  test('refuses what cannot be stored until it is finalized', async () => {
    const { server, upgrade, finalize, apply, readers } = await start({}, commandLevels.previous);
    await upgrade();
    await apply({ receivers: [ops, acme], routes: [toAcme] });
    await expect(apply({ receivers: [ops, acme] })).rejects.toThrow(refusal);
    expect(server.consensus.fsm.state.receiverChoices).toEqual([]);
    await finalize();
    await apply({ receivers: [ops, acme] });
    expect(await readers()).toEqual(['ops']);
  });
});
