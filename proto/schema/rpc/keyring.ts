/**
 * RPC methods for changing and listing the gossip keys of a cluster whose hosts enrolled with join tokens. In
 * such a cluster, keys are sent only over TLS and never by gossip.
 */

import * as z from 'zod';
import { isKey } from '../../gossip/encryption.ts';
import { gossipKeysMax, type KeyReport, keyringOperations } from '../../gossip/keyring-operations.ts';
import { call } from './wire.ts';

/** A gossip key of at most 32 bytes, in base64. It is '' for the `list` operation. */
const key = z.string().max(64);
const keyRequest = z.object({ operation: z.enum(keyringOperations), key });

const installedKey = z.base64().refine((text) => isKey(Buffer.from(text, 'base64')));

/**
 * The keys of an agent after an operation, the primary key first. `error` is '' if the operation has
 * succeeded.
 */
export const keyringAnswer = z.object({
  // A repeated key would count as the key of several hosts.
  keys: z
    .array(installedKey)
    .max(gossipKeysMax)
    .refine((keys) => new Set(keys).size === keys.length),
  error: z.string().max(256),
});

export const keyringRpc = {
  /**
   * Makes the leader run a keyring operation on the agents of all nodes that were not removed. Rejects with
   * QUORUM if no majority of the servers has answered, and with BAD_REQUEST for an invalid key or in a
   * cluster without enrollment.
   */
  'keyring.run': call(keyRequest).returns<KeyReport>(),
  /**
   * Runs the operation of `keyring.run` on one agent. The call is forwarded to that agent, like
   * `agent.output`. `version` is explained at `Keyring.version`.
   */
  'agent.keyring': call(
    keyRequest.extend({ node: z.string().min(1).max(512), version: z.int().nonnegative() }),
  ).returns<z.infer<typeof keyringAnswer>>(),
};
