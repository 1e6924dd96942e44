/**
 * A server must compute from an old log what the servers of its release have computed. Each line of `entries.jsonl.br`
 * is one entry that the tests of 1.6.0 have applied, with the snapshot before it at level 5, 6 or 7, and with the events
 * and the hash of the snapshot that 1.6.0 has made of them. If this test fails, a changed rule needs its former version.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { Fsm } from '../../../../server/state/fsm/fsm.ts';
import { captureState, encodeState, StateBuilder } from '../../../../server/state/fsm/snapshot.ts';
import { pathIn } from '../../../formats/releases.ts';
import { membershipOf } from '../../fsm-harness.ts';

const lines = brotliDecompressSync(readFileSync(pathIn('1.6.0', 'entries.jsonl.br')))
  .toString()
  .split('\n');
const recorded = lines.map((line) => JSON.parse(line));

test.each([5, 6, 7])('entries at level %i give the events and the state that 1.6.0 has computed', (level) => {
  const ofLevel = recorded.filter((each) => each.level === level);
  expect(ofLevel.length).toBeGreaterThan(100);
  for (const { kind, before, entry, events, hash } of ofLevel) {
    const builder = new StateBuilder();
    for (const piece of before) builder.addPiece(Buffer.from(piece, 'base64'));
    const fsm = new Fsm({ logId: '', membership: membershipOf([]) });
    fsm.replace(builder.finish());
    expect(fsm.apply({ ...entry, data: Buffer.from(entry.data, 'base64') }).events, kind).toEqual(events);
    const after = Buffer.concat([...encodeState(captureState(fsm.state))]);
    expect(createHash('sha256').update(after).digest('hex').slice(0, 16), kind).toBe(hash);
  }
});
