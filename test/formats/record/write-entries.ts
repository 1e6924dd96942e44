/** After all test files have run, writes some of the collected entries of each sort to the release's file. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { brotliCompressSync } from 'node:zlib';
import { isExpected } from '../../../proto/errors.ts';
import { entriesFile, type RecordedEntry, replay } from '../recorded-entries.ts';
import { pathToWrite } from '../releases.ts';

const perSort = 3;

export default function setup(): () => void {
  const path = pathToWrite(entriesFile);
  const folder = mkdtempSync(`${tmpdir()}/rollcall-entries-`);
  process.env.ROLLCALL_ENTRIES_FOLDER = folder;
  return () => {
    const collected: Array<RecordedEntry & { sort: string }> = readdirSync(folder)
      .flatMap((name) => readFileSync(`${folder}/${name}`, 'utf8').trim().split('\n'))
      .sort()
      .map((line) => JSON.parse(line));
    rmSync(folder, { recursive: true });
    const lines = [...Map.groupBy(collected, ({ sort }) => sort).values()]
      .flatMap((ofSort) => ofSort.slice(-perSort))
      .flatMap(({ sort: _, ...recorded }) => {
        try {
          return JSON.stringify({ ...recorded, ...replay(recorded) });
        } catch (error) {
          // A test may build a state that no snapshot can hold.
          if (isExpected(error)) return [];
          throw error;
        }
      });
    writeFileSync(path, brotliCompressSync(lines.join('\n')));
  };
}
