import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type HeapEntry, TimerHeap } from '../../../../agent/gossip/core/timer-heap.ts';

test('entries are sorted by due time, then by order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 0, max: 9 })), (times) => {
      const heap = new TimerHeap<HeapEntry>();
      const entries = times.map((dueMs, order) => ({ dueMs, order }));
      for (const entry of entries) heap.push(entry);
      expect(heap.size).toBe(entries.length);
      const out: HeapEntry[] = [];
      for (let next = heap.pop(); next !== undefined; next = heap.pop()) out.push(next);
      expect(out).toEqual([...entries].sort((a, b) => a.dueMs - b.dueMs || a.order - b.order));
    }),
  );
});

test('first returns the earliest entry without removing it', () => {
  const heap = new TimerHeap<HeapEntry>();
  expect(heap.first).toBeUndefined();
  heap.push({ dueMs: 2, order: 1 });
  heap.push({ dueMs: 1, order: 2 });
  expect(heap.first).toEqual({ dueMs: 1, order: 2 });
  heap.clear();
  expect([heap.first, heap.size]).toEqual([undefined, 0]);
});
