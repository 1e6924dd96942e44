/**
 * A server must compute from an old log what the servers of its release have computed. If this test fails, a
 * changed rule needs its former version.
 */
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { entriesFile, type RecordedEntry, replay } from '../../../formats/recorded-entries.ts';
import { pathIn, releasesWith } from '../../../formats/releases.ts';

const recorded = releasesWith(entriesFile).flatMap((release) =>
  brotliDecompressSync(readFileSync(pathIn(release, entriesFile)))
    .toString()
    .split('\n')
    .map((line): RecordedEntry => JSON.parse(line)),
);
const oldestLevel = 5;
const levels = Array.from({ length: commandLevels.previous - oldestLevel + 1 }, (_, at) => oldestLevel + at);

test.each(levels)(
  'entries at level %i give the events and the state that their release has computed',
  (level) => {
    const ofLevel = recorded.filter((each) => each.level === level);
    expect(ofLevel.length).toBeGreaterThan(100);
    for (const each of ofLevel)
      expect(replay(each), each.kind).toEqual({ events: each.events, hash: each.hash });
  },
);
