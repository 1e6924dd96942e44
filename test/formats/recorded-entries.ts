/**
 * The file `entries.jsonl.br` of a release. Each line is one Raft entry that the tests of the release have
 * applied, with the snapshot before it, and with what the release has computed from both.
 */
import { createHash } from 'node:crypto';
import { encode } from '../../proto/encoding/codec.ts';
import type { Entry } from '../../proto/raft/raft.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { Fsm } from '../../server/state/fsm/fsm.ts';
import { captureState, encodeState, StateBuilder } from '../../server/state/fsm/snapshot.ts';
import type { State } from '../../server/state/fsm/state.ts';

export const entriesFile = 'entries.jsonl.br';

export interface RecordedEntry {
  readonly level: number;
  /** The kind of the command. */
  readonly kind: string;
  /** The pieces of the snapshot, in Base64. */
  readonly before: readonly string[];
  readonly entry: Omit<Entry, 'data'> & { readonly data: string };
  readonly events: readonly HealthEvent[];
  /** The hash of the snapshot after the entry. */
  readonly hash: string;
}

/** The pieces are plain lists, because compressed bytes may change with the version of Node.js. */
export function piecesOf(state: Readonly<State>): Buffer[] {
  return [...encodeState({ ...captureState(state), pack: encode })].map((piece) => Buffer.from(piece));
}

/** Applies the entry to its snapshot with the code of this checkout. */
export function replay({
  before,
  entry,
}: Pick<RecordedEntry, 'before' | 'entry'>): Pick<RecordedEntry, 'events' | 'hash'> {
  const builder = new StateBuilder();
  for (const piece of before) builder.addPiece(Buffer.from(piece, 'base64'));
  const fsm = new Fsm({ logId: '', membership: { voters: [], outgoing: null, learners: [], addresses: {} } });
  fsm.replace(builder.finish());
  const decoded = { ...entry, data: Buffer.from(entry.data, 'base64') };
  fsm.prepare(decoded, () => false);
  const { events } = fsm.apply(decoded);
  const after = Buffer.concat(piecesOf(fsm.state));
  return { events, hash: createHash('sha256').update(after).digest('hex').slice(0, 16) };
}
