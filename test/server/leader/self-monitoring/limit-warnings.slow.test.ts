import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { streamsServedMax } from '../../../../proto/rpc/dispatcher.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import type { ServerUsages } from '../../../../proto/schema/rpc/self-monitoring.ts';
import type { StateLimitName } from '../../../../server/leader/self-monitoring/limit-usage.ts';
import { findLimitWarnings } from '../../../../server/leader/self-monitoring/limit-warnings.ts';
import { putToken } from '../../../../server/state/fsm/acl/state.ts';
import { addSession } from '../../../../server/state/fsm/kv/sessions.ts';
import { limitNames, type SharedLimit, sharedLimits } from '../../../../server/state/fsm/shared-limits.ts';
import type { State } from '../../../../server/state/fsm/state.ts';
import { FsmHarness, startMs } from '../../fsm-harness.ts';
import { operationOf, sessionOf } from '../../state/fsm/kv/fixtures.ts';
import { startSystem } from './system.ts';

const repository = new URL('../../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, repository), 'utf8');

function warningsOf({ fsm }: FsmHarness, { wallMs = startMs, usages = null as ServerUsages | null } = {}) {
  const leader = {
    id: 'id-s1',
    state: () => fsm.state,
    clock: { wallMs: () => wallMs },
    notify: { config: () => null },
    storeBytesMax: 2 ** 20,
  };
  return runAtOnce(findLimitWarnings(leader as never, new Map([['id-s1', { usages }]])));
}

const session = (n: number) => ({
  ...sessionOf(`worker-${n % 2}`, { name: `celery-task-meta-a${n}f` }),
  id: `session-${n}`,
  createdWallMs: 0,
  createIndex: 1,
});
const token = (n: number, fields: object) =>
  ({
    accessorId: `${n}`,
    secretHash: '',
    expiresWallMs: startMs + 1,
    serviceIdentities: [{ name: 'shop' }],
    ...fields,
  }) as never;
const putIn = (table: Map<string, unknown>, n: number, row: unknown) => void table.set(`job-${n}`, row);

/**
 * Adds one row, with only the fields that are measured, and names the largest user. The other limits have
 * their own tests.
 */
const tables: Record<
  Exclude<StateLimitName, 'store' | 'fleet_checks' | 'targets' | 'cron_jobs' | 'definitions'>,
  [add: (state: State, n: number) => void, user: string]
> = {
  sessions: [
    (state, n) => addSession(state, session(n)),
    'the name "celery-task-meta-*" with 40,000, and the node "worker-1" with 20,000',
  ],
  tokens: [
    ({ acl }, n) => putToken(acl, token(n, { description: `CI run ${n}` })),
    'the description "CI run *"',
  ],
  login_tokens: [
    ({ acl }, n) => putToken(acl, token(n, { login: { authMethod: 'nomad', jwtHash: '' } })),
    'the auth method "nomad" for the service "shop"',
  ],
  policies: [({ acl }, n) => putIn(acl.policies, n, { name: `job-${n}` }), 'the name "job-*"'],
  roles: [({ acl }, n) => putIn(acl.roles, n, { name: `job-${n}` }), 'the name "job-*"'],
  auth_methods: [({ acl }, n) => putIn(acl.authMethods, n, { name: `job-${n}` }), 'the name "job-*"'],
  binding_rules: [
    ({ acl }, n) => putIn(acl.bindingRules, n, { authMethod: 'nomad' }),
    'the auth method "nomad"',
  ],
  join_tokens: [
    (state, n) =>
      putIn(state.joinTokens, n, { description: 'ansible', expiresWallMs: startMs + 1, usesMax: null }),
    'the description "ansible"',
  ],
  enrolled_nodes: [
    (state, n) => putIn(state.enrolledNodes, n, { joinTokenId: 'ab12' }),
    'the join token with the id "ab12"',
  ],
  silences: [
    (state, n) =>
      putIn(state.silences, n, { by: 'deploy', startWallMs: startMs, durationMs: 1, recurring: null }),
    'the author "deploy"',
  ],
  cursors: [
    (state, n) => putIn(state.cursors, n, { offset: 0, pendingProblems: 0, warnAfterMs: null, wait: null }),
    'the name "job-*"',
  ],
};

test.each(Object.keys(tables) as Array<keyof typeof tables>)(
  '%s warns at four fifths and names its largest user',
  (name) => {
    const harness = new FsmHarness();
    const [add, user] = tables[name];
    const builtInRows = name === 'tokens' || name === 'policies' ? harness.fsm.state.acl[name].size : 0;
    for (let n = builtInRows + 1; n < 0.8 * sharedLimits[name].max; n++) add(harness.fsm.state, n);
    expect(warningsOf(harness)).toEqual([]);
    add(harness.fsm.state, 0);
    expect(warningsOf(harness)).toMatchObject([
      { kind: name, output: expect.stringContaining(`Largest user: ${user}`) },
    ]);
    const expires = name.endsWith('tokens') || name === 'silences';
    expect(warningsOf(harness, { wallMs: startMs + 1 })).toHaveLength(expires ? 0 : 1);
  },
);

const numbered = <Row>(length: number, row: (n: number) => Row) => Array.from({ length }, (_, n) => row(n));
const port = (n: number) => ({ id: `port-${n}`, tcp: 'db:1', interval: '1m' });

test.each([
  ['fleet_checks', () => ({ fleet_checks: numbered(400, port) }), '"port-*" with 400'],
  [
    'targets',
    () => ({ targets: numbered(160, (n) => ({ name: `db-${n}`, checks: numbered(100, port) })) }),
    '"db-*" with 16,000',
  ],
  [
    'cron_jobs',
    () => ({ cron_jobs: numbered(8_000, (n) => ({ name: `job-${n}`, every: '1h' })) }),
    '"job-*" with 8,000',
  ],
  [
    'definitions',
    () => ({
      fleet_checks: numbered(90, (n) => ({
        id: `post-${n}`,
        http: 'http://db/',
        method: 'POST',
        body: 'x'.repeat(60_000),
        interval: '1m',
      })),
    }),
    '"post-*" in fleet_checks with 5.2 MiB',
  ],
])('applied %s warn until they are pruned', (kind, definitions, user) => {
  const harness = new FsmHarness();
  harness.define(definitions());
  expect(warningsOf(harness)).toMatchObject([{ kind, output: expect.stringContaining(user) }]);
  harness.define({}, true);
  expect(warningsOf(harness)).toEqual([]);
});

test.each([
  ['vault/logical/N/private', 'vault/*'],
  ['k8s/N', 'k8s/*'],
  ['/service/N', '/service/*'],
  ['celery-task-meta-fN', 'celery-task-meta-*'],
  ['reset-abc123/N', 'reset-*'],
  ['privateN', '*'],
])('keys such as %s count as %s', (key, prefix) => {
  const harness = new FsmHarness();
  const keys = ['other/key', ...numbered(2_500, (n) => key.replace('N', `${n}`))];
  const operations = keys.map((each) => operationOf('set', each, { value: 'x'.repeat(150) }));
  for (let at = 0; at < keys.length; at += 64) {
    harness.commit({ kind: 'kv.write', operations: operations.slice(at, at + 64), bytesMax: 2 ** 20 });
  }
  expect(warningsOf(harness)[0]!.output).toContain(`Largest user: the keys "${prefix}" with 0.9 MiB.`);
});

test('the warning about the connections of a server stays while that server does not answer', () => {
  const harness = new FsmHarness();
  const at = (used: number) => {
    const largest = { user: 'the address 10.0.0.7', amount: 60 };
    return { usages: { connections: { used, max: 100, largest }, streams: { used: 0, max: 100, largest } } };
  };
  expect([warningsOf(harness), warningsOf(harness, at(79))]).toEqual([[], []]);
  const [warning] = warningsOf(harness, at(80));
  expect(warning!.output).toMatch(/80 of at most 100 RPC connections.*the address 10.0.0.7 with 60/);
  harness.commit({ kind: 'warning.begin', warning: warning! });
  expect([{}, at(70), at(69)].map((each) => warningsOf(harness, each).length)).toEqual([1, 1, 0]);
});

test('an agent that uses most of the streams of its connection is named, until it stops', async () => {
  const { system, wait, told, received } = await startSystem(1);
  const [agent] = system.clients;
  const { rpc, facts } = agent!.api!;
  for (let n = 0; n < 0.8 * streamsServedMax; n++) {
    const stream = rpc.stream('fleet.indexes', { node: facts.node, nodeId: facts.nodeId });
    // The streams end with an error when the agent stops.
    stream[Symbol.asyncIterator]()
      .next()
      .catch(() => {});
  }
  await wait(15);
  expect(received()[0]!.text).toContain(`Largest user: the agent "${agent!.name}" at `);
  agent!.stop();
  await wait(15);
  expect(told()).toEqual(['firing _server_streams', 'resolved _server_streams']);
});

test('every shared limit is documented with its value', () => {
  const rows = read('docs/reference/limits.md').split('\n');
  for (const name of limitNames) {
    const { max, isBytes }: SharedLimit = sharedLimits[name];
    const value =
      max === undefined ? '' : `| ${isBytes ? `${max / 2 ** 20} MiB` : max.toLocaleString('en-US')} |`;
    expect(
      rows.find((row) => row.startsWith(`| \`_server_${name}\` |`)),
      name,
    ).toContain(value);
  }
});

test('the state machine refuses "too many" only through the table of shared limits', () => {
  const files = ['server/state/fsm/', 'server/state/fsm/kv/'].flatMap((folder) =>
    readdirSync(new URL(folder, repository), { recursive: true, encoding: 'utf8' }).map(
      (file) => folder + file,
    ),
  );
  const refusals = files
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => read(file).match(/(?<='BUSY',\s+.)too many [^(]*/g) ?? []);
  // The second limit is that of one workload, so it takes nothing from the others.
  expect(refusals.sort()).toEqual([expect.stringContaining('{what}'), 'too many tokens for this JWT ']);
});
