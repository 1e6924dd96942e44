/** Operations on the gossip keys of an enrolled cluster, where keys travel only over TLS and never in gossip. */
import { z } from 'zod';
import { gossipKeysMax, type KeyReport, keyringOperations } from '../../gossip/keyring-operations.ts';
import { call } from './wire.ts';

/** Base64 of at most 32 bytes; '' for `list`. */
const key = z.string().max(64);
const keyRequest = z.object({ operation: z.enum(keyringOperations), key });

/** The keys of an agent after an operation, the primary key first. `error` is '' if the operation has succeeded. */
export const keyringAnswer = z.object({ keys: z.array(key).max(gossipKeysMax), error: z.string().max(256) });

export const keyringRpc = {
  /**
   * The leader runs the operation on the agents of all nodes that were not removed. Rejects with QUORUM if no majority of the servers
   * has answered, and with BAD_REQUEST for an invalid key or in a cluster without enrollment.
   */
  'keyring.run': call(keyRequest).returns<KeyReport>(),
  /** One agent's part of `keyring.run`. See `Keyring.version` for `version`. Otherwise as `agent.output`. */
  'agent.keyring': call(
    keyRequest.extend({ node: z.string().min(1).max(512), version: z.int().nonnegative() }),
  ).returns<z.infer<typeof keyringAnswer>>(),
};
