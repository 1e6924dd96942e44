import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../../../agent/cli/http-api.ts';
import { errorCodeHeader } from '../../../proto/errors.ts';

test('a command repeats a read that has waited too long, but no write', async () => {
  let count = 0;
  const agent = createServer((_, response) => {
    if (++count % 2 === 1) response.writeHead(429, { [errorCodeHeader]: 'TOO_MANY_READS' });
    response.end(String(count));
  });
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => agent.close().closeAllConnections());
  const api = new Api(`127.0.0.1:${(agent.address() as AddressInfo).port}`);
  expect(await api.get('/v1/problems')).toBe('2');
  await expect(api.put('/v1/silences')).rejects.toMatchObject({ status: 429 });
});
