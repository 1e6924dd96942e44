import { expect, test, vi } from 'vitest';
import { statusPageOf } from '../../../../../agent/config/status-page-config.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import { startApi } from '../harness.ts';

const work = (id: string, untilWallMs: number) => ({
  id,
  text: '',
  names: ['Shop'],
  fromWallMs: 0,
  untilWallMs,
  updatedWallMs: 0,
});

test('without a leader or a title, the status page still shows the last title and the planned work', async () => {
  const answers: Record<string, object> = {
    status: { leaderName: 's1' },
    'fleet.statusPage': { source: '' },
    'maintenance.announced': { announcements: [work('over', 1), work('ahead', 4e12)] },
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
  const statusPage = statusPageOf({ groups: [{ name: 'Web', services: [{ node: 'crm.corp.example' }] }] });
  const config = { statusPage };
  const api = await startApi({ rpc: { call } as unknown as Rpc, config });
  const read = async () => (await api.request('/v1/status/page')).json();
  const Groups = [{ Services: [{ Name: 'Shop' }] }];
  expect(await read()).toMatchObject({ Stale: false, Groups });
  answers['availability.read'] = { ...answers['availability.read'], title: undefined };
  // A reload of the configuration ends the caching of the previous answer.
  config.statusPage = { ...statusPage };
  expect(await read()).toMatchObject({ Stale: false, Groups });
  call.mockRejectedValue(new ExpectedError('NO_LEADER'));
  config.statusPage = { ...statusPage };
  expect(await read()).toMatchObject({ Stale: true, Groups, Incidents: [{ ID: 'maintenance-ahead' }] });
  // Planned work must not name an entry that was taken off the page since.
  config.statusPage = { ...statusPage, groups: [] };
  expect(await read()).toMatchObject({ Stale: true, Incidents: [] });
});
