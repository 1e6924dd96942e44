import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { slowUploadMs, Uploads } from '../../../../agent/api/http/uploads.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { admissionWaitMs } from '../../../../proto/runtime/slices/admission.ts';
import { kvBytesMax } from '../../../../proto/schema/kv.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { startApi } from './harness.ts';

/** No handler ever ends. */
function setUp() {
  const clock = new VirtualClock();
  const uploads = new Uploads(clock);
  const outcomes: string[] = [];
  const upload = (name: string, headers: object, complete = true) => {
    const request = { headers, complete, destroyed: false };
    const handle = () => new Promise(() => void outcomes.push(name));
    uploads.run(request as IncomingMessage, kvBytesMax, handle).catch(({ code }) => outcomes.push(code));
    return request;
  };
  return { clock, outcomes, upload };
}

const large = { 'content-length': String(kvBytesMax) };

test('eight large bodies are read at a time, others wait for a limited time, and small ones never', async () => {
  const { clock, outcomes, upload } = setUp();
  for (let count = 0; count < 9; count++) upload('large', large);
  upload('chunked', { 'transfer-encoding': 'chunked' });
  upload('small', { 'content-length': '100' });
  upload('empty', {});
  await clock.settleFor(admissionWaitMs + 1);
  expect(outcomes).toEqual([...Array(8).fill('large'), 'small', 'empty', 'BUSY', 'BUSY']);
});

test('slow clients and closed connections do not stop other uploads', async () => {
  const { clock, outcomes, upload } = setUp();
  for (let count = 0; count < 8; count++) upload('slow', large, false);
  upload('closed', large).destroyed = true;
  upload('fast', large);
  await clock.settleFor(slowUploadMs + 1);
  expect(outcomes.slice(8).sort()).toEqual(['CONNECTION_LOST', 'fast']);
});

test('an agent sends one large write at a time to its server, and a lock in between', async () => {
  const pending: Array<() => void> = [];
  const call = () => new Promise((resolve) => pending.push(() => resolve({ results: [], errors: [] })));
  const api = await startApi({ rpc: { call } as unknown as Rpc });
  const put = (path: string, body: string) => api.request(`/v1/kv/${path}`, { method: 'PUT', body });
  const writes = Array.from({ length: 12 }, () => put('large', 'x'.repeat(kvBytesMax)));
  await expect.poll(() => pending.length).toBe(1);
  const lock = put('lock?acquire=id', '');
  await expect.poll(() => pending.length).toBe(2);
  pending.pop()!();
  expect((await lock).text).toBe('true');
  for (const _ of writes) {
    await expect.poll(() => pending.length, { interval: 5 }).toBe(1);
    pending.pop()!();
  }
  expect((await Promise.all(writes)).map(({ text }) => text)).toEqual(Array(12).fill('true'));
});
