import { expect, test } from 'vitest';
import { AgentChecks } from '../../../agent/local/agent-checks.ts';
import { GossipThreadMessages } from '../../../agent/local/gossip-messages.ts';
import { LocalState } from '../../../agent/local/local-state.ts';
import type { JournalDraft } from '../../../proto/schema/journal.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function harness(hasAccessControl = false) {
  const clock = new VirtualClock();
  const records: JournalDraft[] = [];
  const lines: string[] = [];
  const nameTaken: string[] = [];
  const record = (draft: JournalDraft) => void records.push(draft);
  const log = (text: string) => void lines.push(text);
  const state = new LocalState({ wallMs: () => clock.wallMs(), record });
  const messages = new GossipThreadMessages({
    clock,
    logger: { debug: log, info: log, warn: log, error: log },
    checks: new AgentChecks(clock, state),
    hasAccessControl,
    record,
    nameAdvice: 'choose another node_name',
    onNameTaken: (message) => void nameTaken.push(message),
  });
  return { clock, records, lines, nameTaken, state, messages };
}

const other = { name: 'web-1', address: '10.0.0.9:8301', id: 'f00' };

test('a node name in use ends the agent with advice', () => {
  const { messages, nameTaken, records } = harness();
  messages.receive({ kind: 'name-taken', other });
  expect(nameTaken).toHaveLength(1);
  expect(nameTaken[0]).toMatch(
    /web-1 is in use by another agent at 10\.0\.0\.9:8301 .*choose another node_name/,
  );
  expect(records).toEqual([]);
});

test('a name conflict creates an event and a check that is critical until 10 minutes after the last conflict', async () => {
  const { clock, messages, records, state } = harness();
  messages.receive({ kind: 'name-conflict', other });
  expect(records).toMatchObject([
    { kind: 'event', event: 'security.name_conflict', evidence: { Address: '10.0.0.9:8301', Id: 'f00' } },
    { kind: 'check.put' },
    { kind: 'check.status', status: 'critical' },
  ]);
  expect(state.check('_agent_name_conflict')).toMatchObject({
    status: 'critical',
    output: expect.stringMatching(/10\.0\.0\.9:8301 also uses the node name web-1.*\nSeen at \d{4}-/),
  });
  await clock.settleFor(9 * 60_000);
  messages.receive({ kind: 'name-conflict', other });
  await clock.settleFor(9 * 60_000);
  expect(state.check('_agent_name_conflict')?.status).toBe('critical');
  await clock.settleFor(60_000);
  expect(state.check('_agent_name_conflict')?.status).toBe('passing');
});

test('with access control a name conflict is a warning, so that gossip cannot remove a node from DNS', () => {
  const { messages, state } = harness(true);
  messages.receive({ kind: 'name-conflict', other });
  expect(state.check('_agent_name_conflict')?.status).toBe('warning');
});

test('rejected packets create an event with counts and sources', () => {
  const { messages, records } = harness();
  const report = {
    reasons: { 'wrong-key': 7, 'not-encrypted': 2 },
    sources: [{ host: '10.0.0.9', count: 9 }],
  };
  messages.receive({ kind: 'rejected-packets', report });
  expect(records).toMatchObject([
    {
      event: 'security.rejected',
      output: 'dropped 9 foreign gossip packets and streams',
      evidence: { Reasons: { 'wrong-key': 7 }, Sources: [{ Host: '10.0.0.9', Count: 9 }] },
    },
  ]);
});

test('a blocked main thread creates an event and a critical check that recovers after a minute', async () => {
  const { clock, messages, records, state } = harness();
  messages.receive({ kind: 'main-stall', stallMs: 10_400 });
  expect(records.map(({ kind }) => kind)).toEqual(['event', 'check.put']);
  expect(state.check('_agent_stalled')).toMatchObject({ status: 'critical' });
  await clock.settleFor(50_000);
  messages.receive({ kind: 'main-stall', stallMs: 3_000 });
  await clock.settleFor(50_000);
  expect(state.check('_agent_stalled')?.status).toBe('critical');
  await clock.settleFor(15_000);
  expect(state.check('_agent_stalled')?.status).toBe('passing');
});

test('an observed address is logged once, and the last 16 are kept', () => {
  const { clock, messages, records, lines } = harness();
  const observe = (address: string, by: string) =>
    messages.receive({ kind: 'observed-address', address, by });
  observe('192.0.2.1:8301', 'web-2');
  clock.runFor(1_000);
  observe('192.0.2.1:8301', 'web-3');
  expect(lines).toEqual([
    expect.stringMatching(/^web-2 receives .* from 192\.0\.2\.1:8301, which is not the advertised address/),
  ]);
  expect(messages.observedAddresses()).toEqual([
    { address: '192.0.2.1:8301', by: 'web-3', atWallMs: clock.wallMs() },
  ]);
  for (let port = 1; port <= 16; port++) observe(`192.0.2.2:${port}`, 'web-2');
  expect(lines).toHaveLength(1);
  clock.runFor(60_000);
  observe('192.0.2.3:1', 'web-2');
  expect(lines).toHaveLength(2);
  expect(messages.observedAddresses()).toHaveLength(16);
  expect(messages.observedAddresses().map(({ address }) => address)).not.toContain('192.0.2.1:8301');
  expect(records).toEqual([]);
});

test('dropped messages are logged once a minute for each reason', () => {
  const { clock, messages, lines } = harness();
  for (let second = 0; second < 120; second++) {
    messages.receive({ kind: 'error', stack: '' });
    messages.receive({ kind: 'overload' });
    clock.runFor(1_000);
  }
  expect(lines).toHaveLength(4);
});
