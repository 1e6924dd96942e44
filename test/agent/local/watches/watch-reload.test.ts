import { afterEach, expect, test } from 'vitest';
import type { WatchConfig } from '../../../../agent/config/agent-config.ts';
import { Watches } from '../../../../agent/local/watches/watches.ts';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import type { LightAbortSignal } from '../../../../proto/runtime/tasks/light-abort.ts';
import { closeServers, httpServer } from '../../../checks/host/servers.ts';

afterEach(closeServers);

const watch = (program: string): WatchConfig => ({
  type: 'nodes',
  path: '/nodes?',
  token: '',
  needs: [],
  handler: { type: 'script', args: [program] },
});

test('a reload neither repeats unchanged watches nor kills running handlers', async () => {
  const port = await httpServer(
    (_, response) => void response.writeHead(200, { 'X-Consul-Index': 1 }).end('[]'),
  );
  const runs: Array<{ program: string; signal: LightAbortSignal }> = [];
  const watches = new Watches({
    api: { origin: `http://127.0.0.1:${port}`, certificates: () => null },
    acl: null,
    sandbox: {
      async run({ args }, { signal }) {
        runs.push({ program: args[0]!, signal });
        await new Promise<void>((resolve) => signal.addEventListener('abort', resolve));
        return { ok: false, reason: 'stopped' };
      },
    },
    logger: {} as Logger,
    secrets: () => [],
    report() {},
  });
  const started = () => runs.map(({ program }) => program).sort();
  watches.configure([watch('kept'), watch('removed')]);
  await expect.poll(started, { timeout: 20_000 }).toHaveLength(2);
  watches.configure([watch('kept'), watch('added')]);
  await expect.poll(started, { timeout: 20_000 }).toContain('added');
  expect(runs.filter(({ signal }) => signal.aborted)).toEqual([]);
  await watches.stop();
  expect(started()).toEqual(['added', 'kept', 'removed']);
});
