import { expect, test } from 'vitest';
import { Semaphore } from '../../../../proto/runtime/disk/semaphore.ts';

interface Operation {
  resolve(result: number): void;
  reject(error: Error): void;
}

test('operations above the limit wait and start in order', async () => {
  const semaphore = new Semaphore(2);
  const started: Operation[] = [];
  const results = [1, 2, 3, 4].map(() =>
    semaphore.run(() => new Promise<number>((resolve, reject) => started.push({ resolve, reject }))),
  );
  expect(started).toHaveLength(2);
  started[1]!.resolve(20);
  expect(await results[1]).toBe(20);
  await expect.poll(() => started.length).toBe(3);
  started[0]!.reject(new Error('failed'));
  await expect(results[0]).rejects.toThrow('failed');
  await expect.poll(() => started.length).toBe(4);
  started[2]!.resolve(30);
  started[3]!.resolve(40);
  expect(await Promise.all(results.slice(2))).toEqual([30, 40]);
});

test('an operation that never ends occupies only one slot', async () => {
  const semaphore = new Semaphore(2);
  void semaphore.run(() => new Promise(() => {}));
  for (let i = 0; i < 5; i++) expect(await semaphore.run(async () => i)).toBe(i);
});
