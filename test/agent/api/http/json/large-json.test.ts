import { expect, test } from 'vitest';
import { encodeJson } from '../../../../../agent/api/http/json/encode-json.ts';
import { keptBytesMax } from '../../../../../agent/api/http/json/large-json.ts';
import { serve } from '../../../../http/serve.ts';
import { realClock } from '../real-clock.ts';

const output = 'x'.repeat(4_000);
const rowsNotKept = Math.ceil(keptBytesMax / output.length);

async function serveRows(count: number, gzip: boolean) {
  let encodedRows = 0;
  const toJSON = () => {
    encodedRows += 1;
    return output;
  };
  const body = await encodeJson(realClock, Array(count).fill({ output, toJSON }));
  const sent: Promise<void>[] = [];
  const { url } = await serve({ raw: (_, response) => sent.push(body.send(response, 200, {}, gzip)) });
  const get = () => fetch(url);
  return { get, sent, encodedRows: () => encodedRows };
}

test.each([false, true])('a large body is encoded once for all clients (gzip: %s)', async (gzip) => {
  const { get, encodedRows } = await serveRows(200, gzip);
  for (const response of await Promise.all([get(), get()])) {
    expect(response.headers.has('content-encoding')).toBe(gzip);
    expect(await response.json()).toEqual(Array(200).fill(output));
  }
  expect(encodedRows()).toBe(200);
});

test.each([false, true])(
  'a very large body is encoded only as far as it is read (gzip: %s)',
  async (gzip) => {
    const { get, sent, encodedRows } = await serveRows(10 * rowsNotKept, gzip);
    await (await get()).body!.cancel();
    await Promise.all(sent);
    expect(encodedRows()).toBeLessThan(5 * rowsNotKept);
  },
);

test('a very large body arrives completely', async () => {
  const { get } = await serveRows(rowsNotKept, true);
  expect(((await (await get()).json()) as string[]).length).toBe(rowsNotKept);
});

test('the digest of a large body depends on its last row', async () => {
  const digest = async (last: string) =>
    (await encodeJson(realClock, [...Array(200).fill(output), last])).digest();
  expect(await digest('a')).toBe(await digest('a'));
  expect(await digest('a')).not.toBe(await digest('b'));
});
