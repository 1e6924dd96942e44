import { expect, test } from 'vitest';
import { Api } from '../../../agent/cli/http-api.ts';
import { errorCodeHeader } from '../../../proto/errors.ts';
import { serve } from '../../http/serve.ts';

test('a command repeats a read that has waited too long, but no write', async () => {
  let count = 0;
  const agent = await serve(() => ({
    body: ++count,
    ...(count % 2 === 1 && { status: 429, headers: { [errorCodeHeader]: 'TOO_MANY_READS' } }),
  }));
  const api = new Api(agent.address);
  expect(await api.get('/v1/problems')).toBe('2');
  await expect(api.put('/v1/silences')).rejects.toMatchObject({ status: 429 });
});
