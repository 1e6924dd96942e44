/**
 * Tells the cluster why an agent exits with an error, by putting the reason into a gossip tag. Such an agent
 * does not leave gracefully, because a graceful leave looks intended and nobody would be notified.
 */
import { messageOf } from '../../../proto/errors.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { redactor } from '../../../proto/secrets/redact.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import { oneLine } from '../../startup-errors.ts';
import type { AgentContext } from './context.ts';

/** Maximum size of the reason. All tags of a member must fit into 512 bytes together. */
const reasonBytesMax = 200;
const broadcastMsMax = 1_500;

/**
 * Gossips the reason for this agent's exit. Never rejects. If the tag does not arrive, the other members
 * detect the failure as they would after a crash.
 */
export async function announceFailure(
  { host, secrets, logger }: AgentContext,
  gossip: GossipMembership,
  failure: unknown,
): Promise<void> {
  const text = oneLine(redactor(secrets.current())(messageOf(failure))) || 'unknown error';
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(reasonBytesMax));
  const sent = new AbortController();
  gossip
    .setTags({ ...gossip.self().tags, rc_exit: text.slice(0, read) })
    .catch((error: unknown) =>
      logger.warn(`cannot report to the cluster why this agent is exiting: ${messageOf(error)}`),
    )
    .finally(() => sent.abort());
  await sleep(host.clock, broadcastMsMax, sent.signal);
}
