import { expect, test, vi } from 'vitest';
import { statusPageOf } from '../../../../../agent/config/status-page-config.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import { startApi } from '../harness.ts';

test('without a leader, the status page still shows the title, and not the internal name', async () => {
  const answers: Record<string, object> = {
    status: { leaderName: 's1' },
    'fleet.statusPage': { source: '' },
    'maintenance.announced': { announcements: [] },
    'availability.read': {
      title: 'Shop',
      status: 'passing',
      spans: [],
      days: [],
      figures: {},
      statusSinceWallMs: 0,
      untilWallMs: 0,
    },
  };
  const call = vi.fn(async (method: string) => answers[method]);
  const statusPage = statusPageOf({ groups: [{ name: 'Web', services: [{ node: 'crm-prod-7' }] }] });
  const config = { statusPage };
  const api = await startApi({ rpc: { call } as unknown as Rpc, config });
  const read = async () => (await api.request('/v1/status/page')).json();
  const Groups = [{ Services: [{ Name: 'Shop' }] }];
  expect(await read()).toMatchObject({ Stale: false, Groups });
  call.mockRejectedValue(new ExpectedError('NO_LEADER'));
  // A reload of the configuration ends the caching of the previous answer.
  config.statusPage = { ...statusPage };
  expect(await read()).toMatchObject({ Stale: true, Groups });
});
