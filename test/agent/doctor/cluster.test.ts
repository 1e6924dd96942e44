import { expect, test } from 'vitest';
import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { examineHeartbeat } from '../../../agent/doctor/cluster.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/settings.ts';

test('doctor warns on a server without a heartbeat, and nowhere else', async () => {
  const statusOf = async (server: boolean, notify: AgentConfig['notify']) =>
    (await examineHeartbeat({ server, notify } as AgentConfig))[0]!.Status;
  expect(await statusOf(true, null)).toBe('warning');
  expect(await statusOf(true, notifyConfigOf({}))).toBe('warning');
  expect(await statusOf(true, notifyConfigOf({ heartbeat: { url: 'https://example.com' } }))).toBe('passing');
  expect(await statusOf(false, null)).toBe('skipped');
});
