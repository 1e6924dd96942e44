/** Silences of notifications. */
import { z } from 'zod';
import { type SilenceStatus, silenceDraft } from '../notify/silence.ts';
import { call, type Nothing, noParams } from './wire.ts';

export const silenceRpc = {
  /** Returns the silence and how many nodes and checks it applies to now. */
  'silence.put': call(z.object({ silence: silenceDraft })).returns<{
    silence: SilenceStatus;
    nodes: number;
    checks: number;
  }>(),
  /** Rejects with NOT_FOUND. */
  'silence.remove': call(z.object({ id: z.string() })).returns<Nothing>(),
  'silence.list': call(noParams).returns<{ silences: readonly SilenceStatus[] }>(),
};
