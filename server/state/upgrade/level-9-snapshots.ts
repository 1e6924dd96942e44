/** Release 2.0 reads the pieces of a snapshot only as plain lists, in which every row has its keys. */
import { encode } from '../../../proto/encoding/codec.ts';
import { packPiece } from '../../../proto/runtime/store/snapshot-piece.ts';
import { type StepPart, was } from './step.ts';

export const snapshots: StepPart = {
  formerRules: [was(packPiece, (records) => encode(records))],
};
