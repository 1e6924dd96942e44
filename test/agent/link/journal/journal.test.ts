import { describe, expect, test } from 'vitest';
import { Journal, type JournalOptions } from '../../../../agent/link/journal/journal.ts';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import type { JournalDraft, JournalRecord } from '../../../../proto/schema/journal.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const folder = '/data/journal';

function newDisk(seed = 'journal'): SimDisk {
  return new SimDisk({ random: new SeededRandom(seed) });
}

let opened = 0;
function open(disk: SimDisk | MemoryDisk, options: JournalOptions = {}): Promise<Journal> {
  const ports = { disk, clock: new VirtualClock(), random: new SeededRandom(`journal ${opened++}`) };
  return Journal.open(ports, folder, { segmentBytes: 4096, ...options });
}

function draft(output: string, observedAtWallMs = 1000): JournalDraft {
  return {
    kind: 'check.status',
    observedAtWallMs,
    check: 'http',
    status: 'critical',
    output,
    cause: 'check',
  };
}

/** Revision and output, or the number of lost records. */
function show(records: readonly JournalRecord[]): string[] {
  return records.map((record) => {
    if (record.kind === 'lost') return `${record.revision} lost ${record.count} since ${record.sinceWallMs}`;
    return `${record.revision} ${record.kind === 'check.status' ? record.output : record.kind}`;
  });
}

async function append(journal: Journal, ...outputs: string[]): Promise<void> {
  for (const output of outputs) journal.append(draft(output));
  await journal.settled();
}

describe('one journal', () => {
  test('`pending` returns records in order until they are acknowledged', async () => {
    const journal = await open(newDisk());
    expect([journal.lastRevision, journal.length]).toEqual([0, 0]);
    expect(journal.append(draft('down')).revision).toBe(1);
    expect(journal.append(draft('up')).revision).toBe(2);
    await journal.settled();
    expect(show(journal.pending(10))).toEqual(['1 down', '2 up']);
    expect(show(journal.pending(1))).toEqual(['1 down']);
    journal.acknowledge(1);
    expect(show(journal.pending(10))).toEqual(['2 up']);
    journal.acknowledge(2);
    journal.acknowledge(1);
    expect([journal.length, journal.lastRevision]).toEqual([0, 2]);
  });

  test('a record is pending, and `onAppend` calls back, only when the record is durable', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    let calls = 0;
    const stop = journal.onAppend(() => calls++);
    disk.hang();
    journal.append(draft('down'));
    await new Promise((resolve) => setImmediate(resolve));
    expect([journal.pending(10).length, calls, journal.length]).toEqual([0, 0, 1]);
    disk.release();
    await journal.settled();
    expect([journal.pending(10).length, calls]).toEqual([1, 1]);
    stop();
    await append(journal, 'up');
    expect(calls).toBe(1);
  });

  test('id, numbers and unacknowledged records survive a restart', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    await append(journal, 'a', 'b', 'c');
    journal.acknowledge(2);
    await journal.close();
    const again = await open(disk);
    expect([again.id, again.lastRevision]).toEqual([journal.id, 3]);
    expect(show(again.pending(10))).toEqual(['3 c']);
    expect(again.append(draft('d')).revision).toBe(4);
  });

  test('each new journal has an id of its own', async () => {
    expect((await open(newDisk())).id).not.toBe((await open(newDisk())).id);
  });

  test('acknowledged records are deleted from disk, and the journal keeps its id and numbers', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    for (let i = 1; i <= 500; i++) {
      await append(journal, `${i}`);
      if (i % 10 === 0) journal.acknowledge(i - 2);
    }
    await journal.close();
    expect(disk.bytes()).toBeLessThan(5 * 4096);
    const again = await open(disk);
    expect([again.id, again.lastRevision]).toEqual([journal.id, 500]);
    expect(show(again.pending(10))).toEqual(['499 499', '500 500']);
  });

  test('the journal works on a memory disk (--dev)', async () => {
    const disk = new MemoryDisk();
    const journal = await open(disk);
    await append(journal, 'a', 'b');
    journal.acknowledge(1);
    expect(show(journal.pending(10))).toEqual(['2 b']);
    await journal.close();
    expect(show((await open(disk)).pending(10))).toEqual(['2 b']);
  });
});

describe('a full journal', () => {
  test('the oldest records are dropped, and one record has their number and the time of the first', async () => {
    const journal = await open(newDisk(), { recordsMax: 10 });
    for (let i = 1; i <= 14; i++) journal.append(draft(`${i}`, 1000 + i));
    await journal.settled();
    const records = show(journal.pending(100));
    expect(records[0]).toMatch(/^\d+ lost \d+ since 1001$/);
    const lost = journal.pending(1)[0] as Extract<JournalRecord, { kind: 'lost' }>;
    expect(lost.count).toBe(lost.revision);
    expect(records.slice(1)).toEqual(
      Array.from({ length: 14 - lost.count }, (_, i) => `${lost.count + 1 + i} ${lost.count + 1 + i}`),
    );
    expect(records.length).toBeLessThanOrEqual(11);
  });

  test('the size in bytes is limited as well', async () => {
    const journal = await open(newDisk(), { bytesMax: 5000 });
    for (let i = 1; i <= 100; i++) journal.append(draft('x'.repeat(400)));
    await journal.settled();
    expect(journal.length).toBeLessThan(13);
    expect(show(journal.pending(1))[0]).toContain('lost');
  });

  test('the `lost` record survives a restart and is acknowledged like any other record', async () => {
    const disk = newDisk();
    const journal = await open(disk, { recordsMax: 10 });
    for (let i = 1; i <= 200; i++) await append(journal, `${i}`);
    await journal.close();
    expect(disk.bytes()).toBeLessThan(3 * 4096);
    const again = await open(disk, { recordsMax: 10 });
    const lost = again.pending(1)[0] as Extract<JournalRecord, { kind: 'lost' }>;
    expect(lost).toMatchObject({ kind: 'lost', count: lost.revision, sinceWallMs: 1000 });
    expect(again.pending(100).at(-1)).toMatchObject({ revision: 200 });
    again.acknowledge(lost.revision);
    expect(again.pending(1)[0]).toMatchObject({ revision: lost.revision + 1, kind: 'check.status' });
    await append(again, ...Array.from({ length: 20 }, (_, i) => `later ${i}`));
    const next = again.pending(1)[0] as Extract<JournalRecord, { kind: 'lost' }>;
    expect(next.revision - next.count).toBe(lost.revision);
  });

  test('a lower limit applies from the next start', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    await append(journal, ...Array.from({ length: 50 }, (_, i) => `${i}`));
    await journal.close();
    expect((await open(disk, { recordsMax: 5 })).length).toBeLessThanOrEqual(6);
  });
});

describe('disks', () => {
  test('when the disk fails, the journal continues in memory and all records are pending', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    await append(journal, 'a');
    const faults: unknown[] = [];
    journal.onFault = (fault) => faults.push(fault);
    disk.injectedErrors.push({ name: 'write', code: 'ENOSPC' });
    await append(journal, 'b');
    await append(journal, 'c');
    expect(show(journal.pending(10))).toEqual(['1 a', '2 b', '3 c']);
    journal.acknowledge(2);
    expect(show(journal.pending(10))).toEqual(['3 c']);
    expect(faults).toMatchObject([{ code: 'CANNOT_WRITE' }]);
  });

  test('servers with more records than the file: new records are sent in a new journal, old ones are not sent again', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    await append(journal, 'a', 'b');
    disk.injectedErrors.push({ name: 'write', code: 'EIO' });
    await append(journal, 'c', 'd', 'e');
    disk.crash('all');
    // The servers took all five. After the restart the file ends with the second one.
    const again = await open(disk);
    expect(again.lastRevision).toBe(2);
    await append(again, 'f');
    expect(show(again.pending(10))).toEqual(['1 a', '2 b', '3 f']);
    again.acknowledge(5);
    await again.settled();
    expect(again.id).not.toBe(journal.id);
    expect(show(again.pending(10))).toEqual(['1 f']);
    await append(again, 'g');
    await again.close();
    expect(show((await open(disk)).pending(10))).toEqual(['1 f', '2 g']);
  });

  test('the end of a late write does not make records of the next journal pending', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    await append(journal, 'a');
    let writes = 0;
    disk.onOperation = ({ name }) => {
      // The write of the old journal ends, that of the new one does not.
      if (name === 'write' && ++writes === 2) disk.hang();
    };
    journal.append(draft('b'));
    await Promise.resolve();
    journal.acknowledge(9);
    journal.append(draft('c'));
    await new Promise((resolve) => setImmediate(resolve));
    expect([writes, journal.pending(10)]).toEqual([2, []]);
    disk.release();
    await journal.settled();
    expect(show(journal.pending(10))).toEqual(['1 a', '2 b', '3 c']);
  });

  test('a corrupt file begins a new journal with a `lost` record', async () => {
    const disk = newDisk();
    const journal = await open(disk);
    for (const output of ['a', 'b', 'c', 'd']) await append(journal, output);
    await journal.close();
    const path = disk.paths().find((name) => name.endsWith('.log'))!;
    disk.flipBit(path, 350);
    const again = await open(disk);
    expect(again.damage).toMatchObject({ file: path });
    expect(again.id).not.toBe(journal.id);
    const [lost] = again.pending(10);
    expect(lost).toMatchObject({ kind: 'lost', revision: 1 });
    await again.close();
    expect((await open(disk)).id).toBe(again.id);
  });

  test('`open` rejects when the folder cannot be written', async () => {
    const disk = newDisk();
    disk.injectedErrors.push({ name: 'write', code: 'EROFS' });
    await expect(open(disk)).rejects.toMatchObject({ code: 'CANNOT_WRITE' });
  });

  test('after any crash the server gets each durable record once and in order: 40 seeds', async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const random = new SeededRandom(`journal/${seed}`);
      const clock = new VirtualClock();
      const disk = new SimDisk({ random: random.fork('disk'), clock });
      /** Applies only the next number; a `lost` record counts for all records that it replaces. */
      const server = { id: '', revision: 0, outputs: [] as string[] };
      const deliver = (journal: Journal): void => {
        if (server.id !== journal.id) Object.assign(server, { id: journal.id, revision: 0 });
        for (const record of journal.pending(5)) {
          const from = record.kind === 'lost' ? record.revision - record.count : record.revision - 1;
          if (from > server.revision || record.revision <= server.revision) continue;
          server.revision = record.revision;
          if (record.kind === 'check.status') server.outputs.push(record.output);
        }
      };
      let made = 0;
      const promised = new Set<number>();
      for (let life = 0; life < 4; life++) {
        const ports = { disk, clock, random: random.fork('id') };
        const opening = Journal.open(ports, folder, { segmentBytes: 2048 });
        await clock.settleFor(50);
        const journal = await opening;
        let stopped = false;
        const live = async (): Promise<void> => {
          while (!stopped) {
            made++;
            journal.append(draft(String(made)));
            const number = made;
            void journal.settled().then(() => promised.add(number));
            if (random.chance(0.5)) deliver(journal);
            if (random.chance(0.3)) journal.acknowledge(Math.min(server.revision, journal.lastRevision));
            await new Promise<void>((resolve) => clock.after(random.unit() * 2, resolve));
          }
        };
        void live();
        await clock.settleFor(random.between(0, 40));
        stopped = true;
        disk.crash(random.pick(['all', 'some', 'torn']));
      }
      const opening = open(disk);
      await clock.settleFor(50);
      const journal = await opening;
      while (journal.pending(1).length > 0) {
        deliver(journal);
        journal.acknowledge(server.revision);
        await clock.settleFor(5);
      }
      const numbers = server.outputs.map(Number);
      expect(numbers, `seed ${seed}`).toEqual([...new Set(numbers)].sort((a, b) => a - b));
      const arrived = new Set(numbers);
      expect(
        [...promised].filter((number) => !arrived.has(number)),
        `seed ${seed}`,
      ).toEqual([]);
      expect(promised.size).toBeGreaterThan(0);
      expect(server.revision, `seed ${seed}`).toBe(journal.lastRevision);
    }
  });
});
