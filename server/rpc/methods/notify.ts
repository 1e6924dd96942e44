/** Notifications: what was delivered, what waits, and what failed. */
import { z } from 'zod';
import type { RpcCalls } from '../../../proto/rpc.ts';
import { countEvents } from '../../fsm/offset-gaps.ts';
import { type FailedNotice, type RecentNotification, recordsOf } from '../../notify/records.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { onLeader } from './on-leader.ts';

const noParams = z.object({});

export function notifyMethods(context: MethodContext) {
  const core = () => leaderTasksOf(context).notify.core;
  return {
    'notify.status': onLeader(context, 'notify.status', 'read', noParams, async (_, { fsm }) => {
      const { notify, events } = fsm.state;
      const recent = recordsOf<RecentNotification>(notify, 'recent').sort((a, b) => b.atMs - a.atMs);
      const running = core();
      return {
        configured: running !== null,
        lag: running === null ? 0 : countEvents(events.gaps, running.offset + 1, events.last),
        receivers: running?.status() ?? [],
        recent: recent.map(withoutSequence),
      };
    }),
    'notify.failed': onLeader(context, 'notify.failed', 'read', noParams, async (_, { fsm }) => {
      const failed = recordsOf<FailedNotice>(fsm.state.notify, 'failed').map(({ result }) => result);
      return { failed: failed.sort((a, b) => a.sequence - b.sequence).map(withoutSequence) };
    }),
    'notify.retry': onLeader(context, 'notify.retry', 'idempotent', noParams, async () => ({
      count: leaderTasksOf(context).notify.retryFailed(),
    })),
  };
}

function withoutSequence({
  sequence: _,
  ...result
}: RecentNotification): RpcCalls['notify.status']['answer']['recent'][number] {
  return result;
}
