import { expect, test } from 'vitest';
import { Probe, type ProbeMode, type ProbeResult } from '../../../../../agent/gossip/core/detector/probe.ts';
import { type HarnessOptions, setup, suspectOf } from '../harness.ts';

function probe(options: HarnessOptions & { mode?: ProbeMode; helpers?: number; suspect?: boolean } = {}) {
  const sim = setup(options);
  const { core, addMember } = sim;
  const target = addMember('target');
  const helpers = Array.from({ length: options.helpers ?? 3 }, (_, index) => addMember(`helper ${index}`));
  if (options.suspect) core.members.setState(target.number, 'suspect', 1, 0);
  const results: ProbeResult[] = [];
  const one = new Probe({
    ...core,
    target,
    mode: options.mode ?? 'normal',
    onDone: (result) => results.push(result),
  });
  return { ...sim, target, helpers, results, one };
}

const seqNo = 1;

test('an ack ends the probe and gives the round-trip time', () => {
  const { clock, core, results, takeSent } = probe();
  expect(takeSent('target')).toMatchObject([
    { type: 'ping', node: 'target', seqNo, sourceNode: 'me', sourcePort: 8301 },
  ]);
  clock.runFor(30);
  core.ackHandlers.receiveAck(seqNo, Uint8Array.of(1));
  expect(results).toMatchObject([
    { answered: true, direct: { rttMs: 30, payload: Uint8Array.of(1) }, refusedBy: [] },
  ]);
  clock.runFor(5_000);
  expect(results).toHaveLength(1);
});

test('a probe tries TCP, then indirect pings, and fails after one interval', () => {
  const { requests, clock, results, takeSent } = probe();
  clock.runFor(99);
  expect(requests).toEqual([]);
  clock.runFor(2);
  expect(requests).toMatchObject([{ to: 'target', message: { type: 'ping', seqNo }, timeoutMs: 900 }]);
  expect(takeSent('helper 0')).toEqual([]);
  clock.runFor(400);
  expect(takeSent('helper 0')).toMatchObject([
    { type: 'indirectPing', node: 'target', seqNo, nack: true, port: 8301 },
  ]);
  clock.runFor(400);
  expect(results).toEqual([]);
  clock.runFor(100);
  expect(results).toMatchObject([
    {
      answered: false,
      nacksExpected: 3,
      nacksReceived: 0,
      evidence: { timeoutMs: 500, intervalMs: 1_000, tcp: 'timeout' },
    },
  ]);
  expect(results[0]?.evidence.helpers.map(({ result }) => result)).toEqual(['timeout', 'timeout', 'timeout']);
});

test('an ack after the indirect pings gives no round-trip time', () => {
  const { clock, core, results } = probe();
  clock.runFor(700);
  core.ackHandlers.receiveAck(seqNo, null);
  expect(results).toMatchObject([{ answered: true, direct: null }]);
});

test('a nack is attributed to the helper that sent it', () => {
  const { clock, helpers, core, results } = probe();
  clock.runFor(600);
  core.ackHandlers.receiveNack(seqNo, helpers[1]!.endpoint);
  core.ackHandlers.receiveNack(seqNo, { host: '192.0.2.1', port: 9 });
  clock.runFor(1_000);
  expect(results[0]).toMatchObject({ nacksExpected: 3, nacksReceived: 2 });
  const answers = new Map(results[0]?.evidence.helpers.map(({ name, result }) => [name, result]));
  expect(answers.get('helper 1')).toBe('nack');
});

test('a target that answers only over TCP counts as alive', () => {
  const { requests, clock, core, results } = probe();
  clock.runFor(150);
  requests[0]?.respond({ type: 'ackResp', seqNo, payload: null });
  clock.runFor(900);
  expect(results).toMatchObject([{ answered: true, direct: null, evidence: { tcp: 'answered' } }]);
  expect(core.counters.get('probes_answered_by_tcp_only')).toBe(1);
});

test('a refused connection starts the indirect pings at once, and a second one ends the probe', () => {
  const { requests, clock, core, results, takeSent } = probe();
  clock.runFor(101);
  requests[0]?.reader?.fail('refused');
  expect(takeSent('helper 2')).toMatchObject([{ type: 'indirectPing' }]);
  expect(results).toEqual([]);
  core.ackHandlers.receiveRefused(seqNo, 'not a helper');
  expect(results).toEqual([]);
  core.ackHandlers.receiveRefused(seqNo, 'helper 2');
  expect(results).toMatchObject([
    { answered: false, refusedBy: ['me', 'helper 2'], refusedMs: 101, evidence: { tcp: 'refused' } },
  ]);
});

test.each([
  [100, 1],
  [0, 0],
])(
  'one of the helpers is a rollcall agent, if refused connections count (TCP ping after %i ms)',
  (tcpPingDelayMs, requests) => {
    const sim = setup({ config: { tcpPingDelayMs, indirectChecks: 2 } });
    const target = sim.addMember('target');
    for (let number = 0; number < 40; number++) sim.addMember(`stock ${number}`);
    sim.addMember('rollcall', { tags: { rc_gossip: '1' } });
    new Probe({ ...sim.core, target, mode: 'final', onDone: () => {} });
    expect(sim.takeSent('rollcall')).toHaveLength(requests);
    expect(sim.sent.filter(({ messages }) => messages[0]?.type === 'indirectPing')).toHaveLength(
      2 - requests,
    );
  },
);

test('a refused connection of one member alone does not end the probe', () => {
  const { requests, clock, results } = probe();
  clock.runFor(101);
  requests[0]?.reader?.fail('refused');
  clock.runFor(1_000);
  expect(results).toMatchObject([{ answered: false, refusedBy: ['me'] }]);
});

test('refused connections can be ignored by configuration', () => {
  const { requests, clock, core, results, takeSent } = probe({ config: { tcpPingDelayMs: 0 } });
  clock.runFor(499);
  expect(requests).toEqual([]);
  clock.runFor(2);
  requests[0]?.reader?.fail('refused');
  expect(takeSent('helper 0')).toHaveLength(1);
  for (const helper of ['helper 0', 'helper 1']) core.ackHandlers.receiveRefused(seqNo, helper);
  expect(results).toEqual([]);
  clock.runFor(1_000);
  expect(results).toMatchObject([{ answered: false, refusedBy: [], evidence: { tcp: 'refused' } }]);
});

test('a probe takes longer when the health score is high', () => {
  const { clock, one, core, results } = probe();
  one.stop();
  core.awareness.onRefuted();
  core.awareness.onRefuted();
  const target = core.members.record(core.records.numberOf('target')!);
  new Probe({ ...core, target, mode: 'normal', onDone: (result) => results.push(result) });
  clock.runFor(2_900);
  expect(results).toEqual([]);
  clock.runFor(200);
  expect(results).toMatchObject([{ evidence: { intervalMs: 3_000 } }]);
});

// The buddy system in the Lifeguard paper.
test('a ping to a suspect carries the suspicion', () => {
  const { takeSent } = probe({ suspect: true });
  expect(takeSent('target')).toMatchObject([{ type: 'ping' }, suspectOf('target', 'me')]);
});

test('notifySuspects false sends the ping alone', () => {
  const { takeSent } = probe({ suspect: true, config: { notifySuspects: false } });
  expect(takeSent('target')).toMatchObject([{ type: 'ping' }]);
});

test('a final probe uses every path at once', () => {
  const { requests, clock, results, takeSent } = probe({ mode: 'final' });
  expect(takeSent('target')).toHaveLength(1);
  expect(takeSent('helper 1')).toHaveLength(1);
  expect(requests).toHaveLength(1);
  clock.runFor(501);
  expect(results).toMatchObject([{ answered: false, evidence: { intervalMs: 500 } }]);
});

test('a direct-only probe sends no indirect pings', () => {
  const { requests, takeSent } = probe({ mode: 'finalDirectOnly' });
  expect(takeSent('target')).toHaveLength(1);
  expect(takeSent('helper 1')).toEqual([]);
  expect(requests).toHaveLength(1);
});

test('a stopped probe reports no result', () => {
  const { clock, one, core, results } = probe();
  one.stop();
  clock.runFor(5_000);
  expect(core.ackHandlers.receiveAck(seqNo, null)).toBe(false);
  expect(results).toEqual([]);
});
