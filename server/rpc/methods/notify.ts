/** Notifications: what was delivered, what waits, and what failed. */
import { canReadService } from '../../../proto/acl/event-access.ts';
import type { RpcCalls } from '../../../proto/rpc.ts';
import { notifyRpc } from '../../../proto/schema/rpc/notify.ts';
import { countEvents } from '../../fsm/offset-gaps.ts';
import { recordsOf } from '../../fsm/tables/notify.ts';
import { openWarnings } from '../../fsm/tables/server-warnings.ts';
import { explain, knownSubject } from '../../notify/explain.ts';
import type { FailedNotice, RecentNotification } from '../../notify/records.ts';
import { relay } from '../../notify/senders/relay.ts';
import { defineMethods } from '../method.ts';
import { leaderTasksOf } from './context.ts';

export const notifyMethods = defineMethods(notifyRpc, {
  'notify.relay': { access: 'servers', runsOn: 'any', idempotency: 'notIdempotent', handle: relay },
  'notify.status': {
    access: 'operator:read',
    runsOn: 'leader',
    idempotency: 'read',
    handle: (_, { context, consensus }) => {
      const { notify, events } = consensus.fsm.state;
      const recent = recordsOf<RecentNotification>(notify, 'recent').sort((a, b) => b.atWallMs - a.atWallMs);
      const running = leaderTasksOf(context).notify.core;
      return {
        configured: (context.notify.config()?.receivers.length ?? 0) > 0,
        warnings: openWarnings(consensus.fsm.state)
          .filter(({ kind }) => kind === 'config')
          .map(({ output }) => output),
        lag: running === null ? 0 : countEvents(events.gaps, running.offset + 1, events.last),
        receivers: running?.status() ?? [],
        recent: recent.map(withoutSequence),
      };
    },
  },
  'notify.explain': {
    access: 'operator:read',
    runsOn: 'leader',
    idempotency: 'read',
    handle: (which, { caller, context, consensus }) => {
      const { state } = consensus.fsm;
      const access = caller.access();
      access.require('node:read', which.node);
      const { service, serviceName } = knownSubject(state, which.node, which.check);
      if (!canReadService(access, service, serviceName))
        throw access.denied('service:read', 'the service of this check');
      return explain(state, context.notify.config(), which, context.clock.wallMs());
    },
  },
  'notify.failed': {
    access: 'operator:read',
    runsOn: 'leader',
    idempotency: 'read',
    handle: (_, { consensus }) => {
      const failed = recordsOf<FailedNotice>(consensus.fsm.state.notify, 'failed').map(
        ({ result }) => result,
      );
      return { failed: failed.sort((a, b) => a.sequence - b.sequence).map(withoutSequence) };
    },
  },
  'notify.retry': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: (_, { context }) => ({ count: leaderTasksOf(context).notify.retryFailed() }),
  },
});

function withoutSequence({
  sequence: _,
  ...result
}: RecentNotification): RpcCalls['notify.status']['answer']['recent'][number] {
  return result;
}
