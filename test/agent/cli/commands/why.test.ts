import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';
import { noEvidence } from '../../../../proto/wording/failure-sentence.ts';
import { declaredBy } from '../../../proto/failures.ts';
import { ask, fakeAgent, rollcall } from '../harness.ts';

const gossip = {
  SuspectedBy: 'web-1',
  SuspectedAt: '2026-11-22T03:11:57.000Z',
  FailedAt: '2026-11-22T03:12:01.000Z',
  Suspicion: { MinMs: 4000, MaxMs: 24_000, DurationMs: 4100, ConfirmationsRequired: 3 },
  Confirmations: [{ From: 'web-1', AfterMs: 150 }],
  FirstProbe: {
    At: '2026-11-22T03:11:56.000Z',
    Address: '10.0.0.2:8301',
    TimeoutMs: 500,
    IntervalMs: 1000,
    Helpers: [
      { Name: 'a', Result: 'nack' },
      { Name: 'b', Result: 'timeout' },
    ],
    Tcp: 'timeout',
  },
  LastProbe: {
    At: '2026-11-22T03:12:00.000Z',
    Address: '10.0.0.2:8301',
    TimeoutMs: 500,
    IntervalMs: 1000,
    Helpers: [],
    Tcp: 'not tried',
  },
  HealthScore: 0,
  LoopLagMs: 12,
  Members: 5,
};
const evidence = { ...declaredBy('server-1'), Gossip: gossip };

function event(Offset: number, fields: Partial<HealthEvent> & Pick<HealthEvent, 'Kind'>): HealthEvent {
  return { ...draftEvent(fields), Schema: 1, Offset, Time: '2026-11-22T03:12:01.200Z', Node: 'web-2' };
}

function log(...events: HealthEvent[]) {
  const Events = events.toReversed().map((Event) => ({ Event }));
  return { 'GET /v1/events/search': { body: { Events, Before: 0, Since: '2026-11-01T00:00:00.000Z' } } };
}

test('why prints the evidence of the latest failure and the events since then', async () => {
  const answers = log(
    event(10, { Kind: 'node.failed', Evidence: { another: 'time' } }),
    event(40, { Kind: 'node.failed', Evidence: evidence }),
    event(44, { Kind: 'node.recovered', From: 'failed', To: 'alive', Cause: 'join' }),
  );
  const { code, out, requests } = await ask(answers, ['why', 'web-2']);
  expect(code).toBe(0);
  expect(requests.at(-1)!.query.getAll('kind')).toContain('node.failed');
  expect(out.split('\n')).toEqual([
    'web-2 was declared failed at 2026-11-22T03:12:01.200Z (event 40).',
    '  2026-11-22T03:11:56.000Z  server-1 probed 10.0.0.2:8301: no answer within 500 ms.',
    '  Indirect pings: a (no answer either), b (did not reply).',
    '  TCP ping: timeout.',
    '  2026-11-22T03:11:57.000Z  web-1 suspected it; suspicion timeout 4 s to 24 s.',
    '  Confirmed by web-1 after 150 ms.',
    '  2026-11-22T03:12:00.000Z  server-1 probed 10.0.0.2:8301: no answer within 500 ms.',
    '  2026-11-22T03:12:01.000Z  server-1 declared it failed after 4.1 s: it did not refute the suspicion.',
    '  Health of server-1: score 0 (0 is healthy), longest stall 12 ms; it knew 5 members.',
    'Since then:',
    '    44  2026-11-22T03:12:01.200Z  node.recovered  web-2  failed → alive  (by join)',
    '',
  ]);
});

test('why finds evidence that was added to the failure later, and prints unknown evidence as JSON', async () => {
  const answers = log(
    event(40, { Kind: 'node.failed' }),
    event(41, { Kind: 'node.evidence', Ref: 39, Evidence: { other: 'verdict' } }),
    event(42, { Kind: 'node.evidence', Ref: 40, Evidence: { shape: 'new' } }),
  );
  const { out } = await ask(answers, ['why', 'web-2']);
  expect(out).toContain('\n  {"shape":"new"}\n');
  expect(out).not.toContain('other');
});

test('why reports a failure without evidence, and a node without a failure', async () => {
  expect(
    (await ask(log(event(40, { Kind: 'node.failed', Evidence: noEvidence })), ['why', 'web-2'])).out,
  ).toContain('The event log has no evidence for it.');
  expect(await ask(log(), ['why', 'web-2'])).toMatchObject({
    code: 1,
    error: 'rollcall: no failure of web-2 in the event log, which begins at 2026-11-01T00:00:00.000Z\n',
  });
});

test('why uses the gossip events of the agent if no server responds', async () => {
  const { Offset: _, ...failed } = event(40, { Kind: 'node.failed', Evidence: evidence });
  const local = { ...failed, Omitted: 0 };
  const answers = (body: object[]) => ({
    'GET /v1/events/search': { status: 500, body: 'No known Consul servers' },
    'GET /v1/events/local': { body },
  });
  const recovered = { ...local, Kind: 'node.recovered', From: 'failed', To: 'alive' };
  const { code, out } = await ask(answers([local, recovered]), ['why', 'web-2']);
  expect(code).toBe(0);
  expect(out.split('\n').slice(0, 3)).toEqual([
    'The event log cannot be read (No server is reachable). This agent received by gossip:',
    'web-2 was declared failed at 2026-11-22T03:12:01.200Z.',
    '  2026-11-22T03:11:56.000Z  server-1 probed 10.0.0.2:8301: no answer within 500 ms.',
  ]);
  expect(out).toMatch(/Since then:\n local .* node\.recovered/);
  const fromOthers = await ask(answers([{ ...local, Evidence: noEvidence }]), ['why', 'web-2']);
  expect(fromOthers.out).toContain('Another agent declared the failure and has the evidence.');
  expect(await ask(answers([]), ['why', 'web-2'])).toMatchObject({
    code: 1,
    error:
      'rollcall: no failure of web-2 among the gossip events of this agent; the event log: No server is reachable\n',
  });
});

test('without a leader, why shows a failure that is not yet in the event log', async () => {
  const answers = {
    'GET /v1/status/cluster': { body: { Leader: '' } },
    'GET /v1/events/local': {
      body: [{ Kind: 'node.failed', Time: '2026-12-24T20:00:00.000Z', Evidence: null }],
    },
  };
  expect((await ask(answers, ['why', 'web-2'])).out).toMatch(/no leader.*\nweb-2 was declared failed/);
});

test('why says who cannot reach a node that has not failed', async () => {
  const check = {
    CheckID: '_agent_reachability',
    LastChange: '2026-11-22T03:12:01.200Z',
    Output: 'a cannot reach web-2.',
  };
  const answers = { ...log(), 'GET /v1/health/node/web-2': { body: JSON.stringify([check]) } };
  expect(await ask(answers, ['why', 'web-2'])).toMatchObject({
    code: 0,
    out: 'Warning since 2026-11-22T03:12:01.200Z: a cannot reach web-2.\n',
  });
});

test('why prints the evidence of the servers as a sentence', async () => {
  const failed = event(40, { Kind: 'node.failed', Evidence: declaredBy('', { Witnesses: ['s1'] }) });
  expect((await ask(log(failed), ['why', 'web-2'])).out).toContain(
    '\n  s1 got no answer from 10.0.0.1:8301.\n',
  );
});

test('why reads older events until it finds the failure, and no further', async () => {
  const { address, requests } = await fakeAgent(({ path, query }) => {
    const Offset = (Number(query.get('before')) || 43) - 1;
    const Event = event(Offset, { Kind: Offset === 40 ? 'node.failed' : 'node.left' });
    return path === '/v1/events/search' ? { body: { Events: [{ Event }], Before: Offset } } : undefined;
  });
  const { out } = await rollcall(['why', 'web-2', '--http-addr', address]);
  expect(out).toMatch(/\(event 40\).*Since then:\n +41 .*\n +42 /s);
  expect(requests.at(-1)!.query.get('before')).toBe('41');
});

test('why lists the sessions that the failure has ended, and no others', async () => {
  const answers = log(
    event(40, { Kind: 'node.failed' }),
    event(41, { Kind: 'session.ended', Ref: 40, Output: 'It held db.' }),
    event(50, { Kind: 'session.ended', Output: 'It held job.' }),
  );
  const { out, requests } = await ask(answers, ['why', 'web-2']);
  expect(requests.at(-1)!.query.getAll('kind')).toContain('session.ended');
  expect(out).toMatch(/Since then:\n +41 .*It held db\.\n$/);
});

test('why says why a host was gone, also if it has only rebooted', async () => {
  const Output = 'Gone for 40 s: the agent was stopped in order, and the host has rebooted.';
  const returned = event(44, { Kind: 'node.joined', From: 'left', To: 'alive', Output });
  for (const before of [event(40, { Kind: 'node.failed' }), event(40, { Kind: 'node.left' })]) {
    const { code, out, requests } = await ask(log(before, returned), ['why', 'web-2']);
    expect(requests.at(-1)!.query.getAll('kind')).toContain('node.joined');
    expect([code, out]).toEqual([0, expect.stringContaining(Output)]);
  }
});

test.each([
  ['passing', /^prod\/apps:web became critical at 2026-11-22T03:00:00Z\.\n {2}exit code 3\n$/],
  ['critical', /^prod was declared failed/],
])('why shows the failing items of a site only while the site is up (%s)', async (Status, expected) => {
  const common = { Node: 'prod', LastChange: '2026-11-22T03:00:00Z', Output: 'exit code 3' };
  const body = [
    { ...common, CheckID: 'serfHealth', Status, Definition: {} },
    { ...common, CheckID: 'apps', Status: 'passing', Definition: { AliasNode: 'k1' } },
    { ...common, CheckID: 'apps:web', Status: 'critical', Definition: { ItemOf: 'apps' } },
  ];
  const answers = { ...log(event(40, { Kind: 'node.failed' })), 'GET /v1/health/node/prod': { body } };
  expect((await ask(answers, ['why', 'prod'])).out).toMatch(expected);
});
