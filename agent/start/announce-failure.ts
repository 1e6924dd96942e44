/** An agent that exits because of an error does not leave, which would notify nobody. It puts the reason into a gossip tag. */
import { messageOf } from '../../proto/errors.ts';
import { sleep } from '../../proto/notifier.ts';
import { redactor } from '../../proto/text/redact.ts';
import type { GossipMembership } from '../gossip-runtime/gossip-client.ts';
import { oneLine } from '../startup-errors.ts';
import type { AgentContext } from './context.ts';

/** All tags together have 512 bytes. */
const reasonBytesMax = 200;
const broadcastMsMax = 1_500;

/** Never rejects. If the tag does not arrive, the members find the failure as after a crash. */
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
      logger.warn(`cannot tell the cluster why this agent is exiting: ${messageOf(error)}`),
    )
    .finally(() => sent.abort());
  await sleep(host.clock, broadcastMsMax, sent.signal);
}
