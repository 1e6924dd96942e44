import { expect, test } from 'vitest';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import { examineHeartbeat, examineReceivers } from '../../../../agent/run/doctor/cluster.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';

test('doctor warns on a server without a heartbeat, and nowhere else', async () => {
  let leaderName = 'server-1';
  const rpc = { call: async () => ({ HeartbeatError: '', leaderName }) } as unknown as Rpc;
  const statusOf = async (
    server: boolean,
    notify: AgentConfig['notify'],
    appliedNotify: typeof notify = null,
  ) => (await examineHeartbeat({ server, notify } as AgentConfig, { appliedNotify, rpc }))[0]!.Status;
  expect(await statusOf(true, null)).toBe('warning');
  expect(await statusOf(true, notifyConfigOf({}))).toBe('warning');
  expect(await statusOf(true, notifyConfigOf({ heartbeat: { url: 'https://example.com' } }))).toBe('passing');
  const withHeartbeat = notifyConfigOf({ heartbeat: { url: 'https://example.com' } });
  expect(await statusOf(true, null, withHeartbeat)).toBe('passing');
  expect(await statusOf(true, withHeartbeat, notifyConfigOf({}))).toBe('warning');
  expect(await statusOf(false, null)).toBe('skipped');
  leaderName = '';
  expect(await statusOf(true, null)).toBe('skipped');
});

test.each([
  ['warning', async () => ({ Configured: false })],
  ['passing', async () => ({ Configured: true })],
  ['skipped', () => Promise.reject(new Error('Permission denied'))],
])('doctor says that nobody is notified only if the leader says so: %s', async (Status, call) => {
  expect(await examineReceivers({ rpc: { call } as unknown as Rpc })).toMatchObject([{ Status }]);
});
