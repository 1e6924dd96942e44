import { expect, test } from 'vitest';
import { ClientLimit } from '../../../../../agent/api/http/access/client-limit.ts';

test('a flood delays only its own client, and a request whose client has left never runs', async () => {
  const limit = new ClientLimit(1);
  const ran: number[] = [];
  let release = () => {};
  const open = () => new AbortController().signal;
  void limit.run(
    'flood',
    open(),
    () =>
      new Promise<void>((resolve) => {
        release = resolve;
      }),
  );
  const clients = Array.from({ length: 256 }, () => new AbortController());
  const waiting = Promise.allSettled(
    clients.map(({ signal }, at) => limit.run('flood', signal, async () => ran.push(at))),
  );
  await expect(limit.run('flood', open(), async () => {})).rejects.toMatchObject({ code: 'BUSY' });
  await limit.run('other', open(), async () => ran.push(-1));
  for (const client of clients.slice(1, -1)) client.abort();
  release();
  await waiting;
  expect(ran).toEqual([-1, 0, 255]);
});
