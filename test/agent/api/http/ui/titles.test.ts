import { expect, test, vi } from 'vitest';
import { statusPageOf } from '../../../../../agent/config/status-page-config.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { Rpc } from '../../../../../proto/rpc/rpc.ts';
import { startApi } from '../harness.ts';

test.each([
  [3, { name: 'backup' }, [expect.stringMatching(/title was left out.*finalize-upgrade/)]],
  [4, { name: 'backup', title: 'Backup' }, []],
])('at command level %i, the page stores the cron job %j', async (level, Definition, Warnings) => {
  const call = async (method: string, { source }: { source: string }) =>
    method === 'status'
      ? { level, leaderName: 's1' }
      : { summary: { Kind: 'cron_jobs' }, source, warnings: [] };
  const api = await startApi({ rpc: { call } as unknown as Rpc });
  const body = JSON.stringify({ Kind: 'cron_jobs', Definition: { name: 'backup', title: 'Backup' } });
  const answer = await api.request('/v1/definitions', { method: 'POST', body });
  expect(answer.json()).toEqual(expect.objectContaining({ Definition, Warnings }));
});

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
