/** Bugs that existed until the simulator found them. */
import type { Mutant } from './mutant.ts';

export const pastMutants: readonly Mutant[] = [
  {
    name: 'trimmed-segment-as-damage',
    bug: 'a segment that is trimmed while it is read counts as a disk error',
    test: 'test/proto/runtime/store/segment-reader.test.ts',
    file: 'proto/runtime/store/segment-reader.ts',
    from: "if ((error as { code?: unknown }).code !== 'ENOENT') return readError(path, error);",
    to: "if ((error as { code?: unknown }).code !== 'no such code') return readError(path, error);",
  },
  {
    name: 'missing-gap-record',
    bug: 'a subscriber that changes to another server is not told about trimmed events',
    test: 'test/server/events/backfill.test.ts',
    file: 'server/events/backfill.ts',
    from: "        if ('Gap' in item) break;\n",
    to: '',
  },
  {
    name: 'remove-hint-last',
    bug: 'a crash while a log is deleted leaves its hint file without the segments',
    test: 'test/proto/runtime/store/segment-log.test.ts',
    file: 'proto/runtime/store/segment-log.ts',
    from: 'for (const path of [hint, ...segments]) {',
    to: 'for (const path of [...segments, hint]) {',
  },
];
