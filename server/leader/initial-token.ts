/**
 * Creates the management token that the configuration names (`acl.tokens.initial_management`), unless it
 * exists.
 */
import { hashSecret } from '../../proto/acl/secret.ts';
import { makeUuid } from '../../proto/parse/uuid.ts';
import { retryUntilDone } from '../../proto/runtime/tasks/tasks.ts';
import type { TokenInput } from '../../proto/schema/acl.ts';
import { managementPolicyId } from '../state/fsm/acl/state.ts';
import type { LeaderContext } from './context.ts';

const intervalMs = 1_000;

export async function createInitialToken(leader: LeaderContext, signal: AbortSignal): Promise<void> {
  const { clock, random, logger, state, propose, initialManagement: secret } = leader;
  if (secret === null) return;
  const onError = ({ message }: Error) =>
    logger.debug(`the initial management token was not created yet: ${message}`);
  await retryUntilDone({ clock, signal, intervalMs, firstMs: 0, onError }, async () => {
    const { accessors, bootstrapIndex } = state().acl;
    const secretHash = hashSecret(secret);
    if (accessors.has(secretHash)) return true;
    const token: TokenInput = {
      accessorId: makeUuid(random),
      secretHash,
      description: 'Initial Management Token',
      policies: [{ id: managementPolicyId, name: '' }],
      serviceIdentities: [],
      nodeIdentities: [],
      local: false,
      expiresInMs: null,
    };
    if (bootstrapIndex === 0) await propose({ kind: 'acl.bootstrap', token, resetIndex: 0 });
    else await propose({ kind: 'acl.token.put', token, create: true });
    logger.info('created the management token from acl.tokens.initial_management');
    return true;
  });
}
