/** Real servers whose wall clocks are stepped with libfaketime. */
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { describeWithPeers, libfaketime } from '../peers.ts';
import { TestFleet } from './agents.ts';

const [minuteMs, yearMs] = [60_000, 365 * 86_400_000];
const management = '11111111-1111-4111-8111-111111111111';

describeWithPeers('clock steps', ['faketime'], () => {
  test('a step by a year and its correction leave a silence, a token and a cron job their time', async () => {
    const fleet = await TestFleet.create();
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await fleet.stop();
    });
    const clockFile = join(fleet.folder, 'clock');
    const setClock = async (offset: string) => {
      await writeFile(`${clockFile}.new`, offset);
      await rename(`${clockFile}.new`, clockFile);
    };
    await setClock('+0');
    vi.stubEnv('LD_PRELOAD', libfaketime);
    vi.stubEnv('FAKETIME_TIMESTAMP_FILE', clockFile);
    vi.stubEnv('FAKETIME_CACHE_DURATION', '1');
    vi.stubEnv('FAKETIME_DONT_FAKE_MONOTONIC', '1');
    vi.stubEnv('FAKETIME_FORCE_MONOTONIC_FIX', '0');
    const config = join(fleet.folder, 'acl.json');
    const tokens = { initial_management: management, agent: management, default: management };
    await writeFile(config, JSON.stringify({ acl: { enabled: true, default_policy: 'deny', tokens } }));
    const server = (await fleet.startServers(1, ['--config', config]))[0]!;
    const put = (path: string, body?: unknown) =>
      fleet.until(path, async () => {
        const answer = await server.fetch('PUT', path, body);
        return answer.status === 200 && answer.body;
      });
    await put('/v1/silences', { Node: 'web-1', For: '2h', By: 'ann', Reason: 'new kernel' });
    const { AccessorID } = JSON.parse(await put('/v1/acl/token', { ExpirationTTL: '2h' }));
    await put('/v1/apply', { cron_jobs: [{ name: 'backup', every: '110m', grace: '10m' }] });

    /** Waits until all three end in about two hours by a clock that is `aheadMs` ahead. */
    const expectTwoHoursLeft = (aheadMs: number) =>
      fleet.until(`two hours are left by a clock that is ${aheadMs} ms ahead`, async () => {
        const ends = [
          (await server.get<[{ ActiveUntil: string }]>('/v1/silences'))?.[0].ActiveUntil,
          (await server.get<{ ExpirationTime: string }>(`/v1/acl/token/${AccessorID}`))?.ExpirationTime,
          (await server.get<[{ LateAfter: string }]>('/v1/cron-jobs'))?.[0].LateAfter,
        ];
        const leftMs = ends.map((end) => Date.parse(end ?? '') - Date.now() - aheadMs);
        return leftMs.every((ms) => ms > 110 * minuteMs && ms < 121 * minuteMs);
      });
    await expectTwoHoursLeft(0);
    await setClock('+365d');
    await expectTwoHoursLeft(yearMs);
    await setClock('+0');
    await expectTwoHoursLeft(0);
    expect(await server.get('/v1/health/state/critical')).toEqual([]);
  });
});
