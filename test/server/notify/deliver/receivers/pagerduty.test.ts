import { afterEach, expect, test } from 'vitest';
import { closeServers } from '../../../../checks/host/servers.ts';
import { firing, send } from './notifications.ts';
import { server } from './recording-server.ts';

afterEach(closeServers);

test('after a part of a group has recovered, the alert describes what still fails', async () => {
  const { url, requests } = await server({ status: 202 });
  const config = { type: 'pagerduty', url, routing_key: 'R'.repeat(32) } as const;
  const partly = {
    ...firing,
    kind: 'partly_resolved',
    severity: 'info',
    title: 'a has recovered',
    alerts: [],
  } as const;
  const { title, text, severity, alerts, total } = firing;
  await send(config, partly);
  await send(config, { ...partly, open: { title, text, severity, alerts, total } });
  expect(requests.map((request) => JSON.parse(request.text))).toMatchObject([
    { event_action: 'trigger', payload: { summary: title, severity: 'critical', class: 'disk' } },
  ]);
});
