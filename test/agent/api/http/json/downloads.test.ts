import { expect, test, vi } from 'vitest';
import { blockedMsMax, Downloads } from '../../../../../agent/api/http/json/downloads.ts';

const ignore = () => {};

test('a body of any size counts once, until its last client has it', () => {
  const downloads = new Downloads(100);
  const body = { size: 500 };
  const other = () => downloads.add({ size: 1 }, 0, ignore);
  for (const download of [downloads.add(body, 0, ignore), downloads.add(body, 0, ignore)]) {
    expect(other).toThrow('too many large reads');
    downloads.remove(download);
  }
  expect(other).not.toThrow();
});

test('a client that does not read is disconnected only when its memory is needed', () => {
  const downloads = new Downloads(100);
  const [blocked, reading] = [vi.fn(), vi.fn()];
  downloads.add({ size: 40 }, 0, blocked).blockedSinceMs = 0;
  downloads.add({ size: 40 }, blockedMsMax, reading);
  expect(blocked).not.toHaveBeenCalled();
  downloads.add({ size: 40 }, blockedMsMax, ignore);
  expect(blocked).toHaveBeenCalledOnce();
  expect(reading).not.toHaveBeenCalled();
});

test('a client that fills the memory and keeps reading slowly loses its newest downloads to another client', () => {
  const downloads = new Downloads(100);
  const ended: number[] = [];
  const addSlow = (at: number) => downloads.add({ size: 20 }, 0, () => ended.push(at), 'slow');
  for (const at of [1, 2, 3, 4]) addSlow(at);
  downloads.add({ size: 35 }, 0, () => ended.push(0), 'other');
  addSlow(5);
  expect(() => addSlow(6)).toThrow('too many large reads');
  expect(ended).toEqual([4, 3]);
});

test('another client cannot end the only download of a client', () => {
  const downloads = new Downloads(100);
  downloads.add({ size: 99 }, 0, ignore, 'large');
  expect(() => downloads.add({ size: 1 }, 0, ignore, 'other')).toThrow('too many large reads');
});
