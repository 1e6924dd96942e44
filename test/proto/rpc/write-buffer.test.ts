import { expect, test } from 'vitest';
import { highWaterMark, WriteBuffer, writeBufferBytesMax } from '../../../proto/rpc/write-buffer.ts';

class Sink {
  readonly writes: number[] = [];
  bufferedBytes = 0;
  readonly remote = { host: '', port: 0 };
  receive(): void {}
  end(): void {}
  destroy(): void {}
  write(bytes: Uint8Array): void {
    this.writes.push(bytes.length);
  }
}

function open() {
  const sink = new Sink();
  const turns: Array<() => void> = [];
  let overflows = 0;
  const buffer = new WriteBuffer(
    sink,
    (run) => turns.push(run),
    () => {
      overflows += 1;
    },
  );
  const endTurn = () => {
    for (const run of turns.splice(0)) run();
  };
  return { sink, buffer, endTurn, overflows: () => overflows };
}

test('small frames are written together, and large ones are not copied', () => {
  const { sink, buffer, endTurn } = open();
  for (let n = 0; n < 50; n++) buffer.send(new Uint8Array(100));
  expect(sink.writes).toEqual([]);
  endTurn();
  expect(sink.writes).toEqual([5_000]);
  buffer.send(new Uint8Array(10));
  buffer.send(new Uint8Array(100_000));
  endTurn();
  expect(sink.writes).toEqual([5_000, 10, 100_000]);
});

test('writers wait while too much is buffered', async () => {
  const { sink, buffer } = open();
  await buffer.drained();
  sink.bufferedBytes = highWaterMark + 1;
  let resumed = false;
  const waiting = buffer.drained().then(() => {
    resumed = true;
  });
  buffer.onDrain();
  await Promise.resolve();
  expect(resumed).toBe(false);
  sink.bufferedBytes = 0;
  buffer.onDrain();
  await waiting;
  expect(resumed).toBe(true);
});

test('writers continue when the kernel accepts everything at once', async () => {
  const { buffer, endTurn } = open();
  buffer.send(new Uint8Array(highWaterMark + 1));
  let resumed = false;
  const waiting = buffer.drained().then(() => {
    resumed = true;
  });
  await Promise.resolve();
  expect(resumed).toBe(false);
  endTurn();
  await waiting;
  expect(resumed).toBe(true);
});

test('an overflow is reported, and nothing is sent after the close', async () => {
  const { sink, buffer, endTurn, overflows } = open();
  sink.bufferedBytes = writeBufferBytesMax;
  buffer.send(new Uint8Array(1));
  expect(overflows()).toBe(1);
  const waiting = buffer.drained();
  buffer.close();
  await waiting;
  buffer.send(new Uint8Array(1));
  endTurn();
  expect(sink.writes).toEqual([]);
  expect(buffer.waitingBytes).toBe(writeBufferBytesMax);
});
