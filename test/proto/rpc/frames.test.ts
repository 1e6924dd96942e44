import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isExpected } from '../../../proto/errors.ts';
import {
  encodeFrame,
  type Frame,
  type FrameKind,
  FrameReader,
  frameBytesMax,
  frameKinds,
  headerBytes,
} from '../../../proto/rpc/frames.ts';
import { skipWithoutLinux } from '../../linux.ts';

const anyFrame = fc.record({
  kind: fc.constantFrom(...(Object.keys(frameKinds) as FrameKind[])),
  id: fc.integer({ min: 0, max: 0xffff_ffff }),
  body: fc.uint8Array({ maxLength: 200 }),
});

function readAll(reader: FrameReader): Frame[] {
  const frames: Frame[] = [];
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
    frames.push({ ...frame, body: new Uint8Array(frame.body) });
  }
  return frames;
}

function thrown(run: () => unknown): { code: string; message: string } {
  try {
    run();
  } catch (error) {
    if (isExpected(error)) return error;
  }
  throw new Error('no expected error was thrown');
}

test('frames are read correctly from any chunks', async () => {
  await fc.assert(
    fc.property(fc.array(anyFrame, { maxLength: 8 }), fc.integer({ min: 1, max: 64 }), (frames, piece) => {
      const bytes = Buffer.concat(frames.map(({ kind, id, body }) => encodeFrame(kind, id, body)));
      const reader = new FrameReader(frameBytesMax);
      const seen: Frame[] = [];
      for (let at = 0; at < bytes.length; at += piece) {
        reader.push(bytes.subarray(at, at + piece));
        seen.push(...readAll(reader));
      }
      expect(seen).toEqual(frames);
      expect(reader.pendingBytes).toBe(0);
    }),
    { numRuns: 200 },
  );
});

test('a frame without a body is only a header', () => {
  expect(encodeFrame('ping', 0)).toHaveLength(headerBytes);
});

test('an incomplete frame counts as pending bytes', () => {
  const reader = new FrameReader(1_000);
  reader.push(encodeFrame('call', 7, new Uint8Array(100)).subarray(0, 40));
  expect(reader.next()).toBeUndefined();
  expect(reader.pendingBytes).toBe(40);
});

test('an oversized frame is rejected by its header', () => {
  const reader = new FrameReader(1_000);
  reader.push(encodeFrame('call', 1, new Uint8Array(2_000)).subarray(0, headerBytes));
  expect(thrown(() => reader.next())).toMatchObject({
    code: 'TOO_LARGE',
    message: 'a frame of 2005 bytes is larger than the limit of 1000',
  });
});

test('an unknown kind and an invalid length are rejected', () => {
  const strange = encodeFrame('ping', 0);
  strange[4] = 99;
  const reader = new FrameReader(1_000);
  reader.push(strange);
  expect(thrown(() => reader.next())).toMatchObject({
    code: 'PROTOCOL',
    message: 'unknown frame kind 99',
  });
  const short = new FrameReader(1_000);
  short.push(new Uint8Array([0, 0, 0, 4, 1, 0, 0, 0, 0]));
  expect(thrown(() => short.next()).message).toBe('invalid frame length 4');
});

test('an oversized body is not sent', () => {
  expect(thrown(() => encodeFrame('call', 1, new Uint8Array(frameBytesMax))).code).toBe('TOO_LARGE');
});

test('a large frame in thousands of chunks is read correctly', () => {
  const body = new Uint8Array(8 * 1024 * 1024);
  const bytes = encodeFrame('answer', 1, body);
  const reader = new FrameReader(frameBytesMax);
  let frame: Frame | undefined;
  for (let at = 0; at < bytes.length; at += 1_024) {
    reader.push(bytes.subarray(at, at + 1_024));
    frame ??= reader.next();
  }
  expect(frame?.body).toHaveLength(body.length);
});

test('the chunks of connections that were idle are freed without a full garbage collection', (t) => {
  skipWithoutLinux(t);
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const readers = Array.from({ length: 200 }, () => new FrameReader(1_000));
  const ping = encodeFrame('ping', 0);
  const receive = (reader: FrameReader) => {
    const buffer = new Uint8Array(64 * 1024);
    buffer.set(ping);
    reader.push(buffer.subarray(0, ping.length));
    reader.next();
  };
  // Moves the readers to the old generation.
  for (let round = 0; round < 2; round++) collect();
  const before = process.memoryUsage().arrayBuffers;
  readers.forEach(receive);
  // V8 may still be freeing the buffers of one collection when it returns.
  for (let round = 0; round < 3; round++) collect({ type: 'minor' });
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan((readers.length * 64 * 1024) / 10);
});
