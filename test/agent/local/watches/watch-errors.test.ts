import { afterEach, expect, test } from 'vitest';
import { Watches } from '../../../../agent/local/watches/watches.ts';
import type { Logger } from '../../../../proto/runtime/logger.ts';
import { closeServers, httpServer } from '../../../checks/host/servers.ts';

afterEach(closeServers);

test('the error of a handler is logged and reported without secrets, until its watch is removed', async () => {
  const port = await httpServer(({ method, url = '' }, response) => {
    if (method === 'POST') response.writeHead(500).end();
    else if (url.endsWith('index=')) response.writeHead(200, { 'X-Consul-Index': 1 }).end('[]');
  });
  const origin = `http://127.0.0.1:${port}`;
  const warnings: string[] = [];
  const reports: Array<string | null> = [];
  const watches = new Watches({
    api: { origin, certificates: () => null },
    acl: null,
    sandbox: { run: () => Promise.reject(new Error('not used')) },
    logger: { warn: (message: string): void => void warnings.push(message) } as Logger,
    secrets: () => ['opensesame'],
    report: (problem) => reports.push(problem),
  });
  const handler = {
    type: 'http',
    method: 'POST',
    url: `${origin}/opensesame`,
    headers: {},
    timeoutMs: 60_000,
    tlsSkipVerify: false,
  } as const;
  watches.configure([{ type: 'nodes', path: '/nodes?', token: '', needs: [], handler }]);
  await expect.poll(() => warnings, { timeout: 20_000 }).toHaveLength(1);
  watches.configure([]);
  await watches.stop();
  expect(reports).toEqual([null, expect.stringMatching(/^The watch \/nodes\? fails: .*\(hidden\)/), null]);
  expect(warnings[0]).toContain(`${origin}/(hidden) responded with status 500`);
});
