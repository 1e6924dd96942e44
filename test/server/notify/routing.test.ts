import { expect, test } from 'vitest';
import { notifyConfigOf, notifySchema } from '../../../proto/schema/notify/settings.ts';
import { recipientsOf } from '../../../server/notify/routing.ts';

test('without routes, the only warnings that are notified are those about hosts that are not monitored', () => {
  const receivers = [{ name: 'ops', type: 'webhook', url: 'https://example.com/' }];
  const { routes } = notifyConfigOf(notifySchema.parse({ receivers }));
  const node = {
    node: 'web-1',
    datacenter: 'dc1',
    service: '',
    serviceName: '',
    tags: [],
    labels: {},
    meta: {},
  };
  const isNotified = (check: string) =>
    recipientsOf(routes, { ...node, check, checkName: '' }, 'warning').length > 0;
  expect(
    [
      'disk',
      '_agent_data',
      '_agent_size_limit',
      '_agent_rate_limit',
      '_agent_sync',
      '_agent_name_conflict',
    ].filter(isNotified),
  ).toEqual(['_agent_data', '_agent_size_limit', '_agent_rate_limit', '_agent_sync', '_agent_name_conflict']);
});
