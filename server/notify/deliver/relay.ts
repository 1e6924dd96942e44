/**
 * Lets a follower send a notification on behalf of the leader. The follower uses its own configuration of the
 * receiver, so no credentials travel between servers.
 */

import type { ServerId } from '../../../proto/raft/raft.ts';
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import type { Fsm } from '../../state/fsm/fsm.ts';
import type { DeliveryResult, Notification, NotifyPorts } from '../notification.ts';
import { timeoutMsOf } from './receivers/common/settings.ts';

interface RelayRequest {
  readonly context: { readonly id: ServerId; readonly clock: Clock; readonly notify: NotifyPorts };
  readonly consensus: {
    readonly fsm: Fsm;
    readonly raftNode: {
      readonly softState: { readonly leader: ServerId | null };
      onSoftState(listener: () => void): () => void;
    };
  };
  readonly caller: { readonly nodeId: string };
}

/**
 * Returns the maximum duration of a follower's attempt. It is twice the receiver's timeout, because an
 * attempt may consist of two requests.
 */
export function relayMsMax(config: ReceiverConfig): number {
  return 2 * timeoutMsOf(config);
}

export async function relay(
  { notification, startByMs }: ParamsOf<'notify.relay'>,
  { context: { id, clock, notify }, consensus: { raftNode, fsm }, caller }: RelayRequest,
): Promise<DeliveryResult> {
  const server = `server ${fsm.state.catalog.nodeById(id)?.name ?? id}`;
  const config = notify.config()?.receivers.find(({ name }) => name === notification.receiver);
  if (config === undefined) return { kind: 'retry', reason: `${server} does not have this receiver` };
  const receiver = await notify.makeReceiver(config);
  // Refuse a request that arrives late or comes from a former leader, because another server may have sent
  // newer notifications in the meantime.
  const isCurrent = raftNode.softState.leader === caller.nodeId && clock.nowMs() <= startByMs;
  if (!isCurrent) return { kind: 'retry', reason: `the request to send it reached ${server} too late` };
  const ended = new AbortController();
  const timer = clock.after(relayMsMax(config), () => ended.abort());
  const unsubscribe = raftNode.onSoftState(() => ended.abort());
  try {
    const result = await receiver.send(notification as unknown as Notification, ended.signal);
    return result.kind === 'delivered'
      ? { ...result, warning: result.warning ?? `sent by ${server}, after attempts of the leader failed` }
      : result;
  } finally {
    timer.cancel();
    unsubscribe();
  }
}
