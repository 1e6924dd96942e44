/** Runs before each test file, and saves one entry of each sort that the tests apply. */
import { appendFileSync } from 'node:fs';
import type { Entry } from '../../../proto/raft/raft.ts';
import { commandLevels } from '../../../proto/version.ts';
import { Fsm } from '../../../server/state/fsm/fsm.ts';
import { piecesOf } from '../recorded-entries.ts';

/** The snapshots of larger states are slow to take, and would make the file large. */
const indexMax = 40;
const eventsMax = 80;
const bytesMax = 30_000;

const { apply } = Fsm.prototype;
const sorts = new Set<string>();

// The files of one worker share their modules.
if (apply.name !== collect.name) Fsm.prototype.apply = collect;

function collect(this: Fsm, entry: Entry): ReturnType<Fsm['apply']> {
  const { level, index, events, keys } = this.state;
  const isSmall = index < indexMax && events.last < eventsMax && keys.bytes < bytesMax;
  if (!isSmall || level !== commandLevels.supported) return apply.call(this, entry);
  const before = piecesOf(this.state).map((piece) => piece.toString('base64'));
  const applied = apply.call(this, entry);
  const kind = applied.result?.kind ?? entry.kind;
  const steps = new Set(applied.events.map(({ Kind, From, To }) => `${Kind} ${From} ${To}`));
  const sort = [kind, applied.result?.error?.code, ...steps].join();
  const data = Buffer.from(entry.data).toString('base64');
  const line = `${JSON.stringify({ sort, level, kind, before, entry: { ...entry, data } })}\n`;
  if (!sorts.has(sort) && line.length < bytesMax) {
    sorts.add(sort);
    appendFileSync(`${process.env.ROLLCALL_ENTRIES_FOLDER}/${process.pid}.jsonl`, line);
  }
  return applied;
}
