import { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { bodyTimeoutMs, monitorBody } from '../../../../agent/api/http/body-timeout.ts';
import { startApi } from './harness.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

class FakeRequest extends EventEmitter {
  rejected = 0;
  readonly socket = Object.assign(new EventEmitter(), {
    bytesRead: 100,
    writable: true,
    end: () => {
      this.rejected += 1;
    },
    destroy: () => {},
  });
  readableLength = 0;
  readonly headers: Record<string, string>;

  constructor(headers: Record<string, string> = { 'content-length': '9' }) {
    super();
    this.headers = headers;
  }
}

async function watch(request: FakeRequest, streams: boolean): Promise<void> {
  monitorBody(request as unknown as IncomingMessage, { headersSent: false }, streams);
  await new Promise((resolve) => setImmediate(resolve));
}

test('a body that is not complete after 60 s is late, even if it makes progress', async () => {
  const request = new FakeRequest();
  await watch(request, false);
  vi.advanceTimersByTime(bodyTimeoutMs - 1);
  request.socket.bytesRead += 50;
  expect(request.rejected).toBe(0);
  vi.advanceTimersByTime(1);
  expect(request.rejected).toBe(1);
});

test('a streamed body is late only after 60 s without progress', async () => {
  const request = new FakeRequest({ 'transfer-encoding': 'chunked' });
  await watch(request, true);
  for (let n = 0; n < 5; n++) {
    request.socket.bytesRead += 1;
    vi.advanceTimersByTime(bodyTimeoutMs);
  }
  request.readableLength = 64_000;
  vi.advanceTimersByTime(5 * bodyTimeoutMs);
  expect(request.rejected).toBe(0);
  request.readableLength = 0;
  vi.advanceTimersByTime(bodyTimeoutMs);
  expect(request.rejected).toBe(1);
});

test.each(['end', 'close'])('no timeout after the %s event, nor without a body', async (event) => {
  const request = new FakeRequest();
  const withoutBody = new FakeRequest({});
  await watch(request, false);
  await watch(withoutBody, false);
  request.emit(event);
  vi.advanceTimersByTime(10 * bodyTimeoutMs);
  expect([request.rejected, withoutBody.rejected]).toEqual([0, 0]);
});

test('a body that arrives together with its headers needs no timer', async () => {
  const request = new FakeRequest();
  const watching = watch(request, false);
  request.readableLength = 9;
  await watching;
  vi.advanceTimersByTime(bodyTimeoutMs);
  expect(request.rejected).toBe(0);
});

test('a late body closes the connection, with status 408 unless the request has its response', async () => {
  const api = await startApi();
  for (const [path, status] of [
    ['/v1/agent/check/register', 408],
    ['/v1/snapshot', 408],
    ['/nowhere', 404],
  ]) {
    const answer = new Promise<string>((resolve, reject) => {
      const head = `PUT ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{`;
      const socket = net.connect(api.http.address.port, '127.0.0.1', () => socket.write(head));
      let text = '';
      socket.on('data', (chunk) => {
        text += chunk.toString();
      });
      socket.on('error', reject);
      socket.on('close', () => resolve(text));
    });
    let isAnswered = false;
    void answer.then(() => {
      isAnswered = true;
    });
    while (!isAnswered) {
      await new Promise((resolve) => setImmediate(resolve));
      vi.advanceTimersByTime(bodyTimeoutMs);
    }
    expect([path, (await answer).match(/HTTP\/1\.1 \d+/g)]).toEqual([path, [`HTTP/1.1 ${status}`]]);
  }
});
