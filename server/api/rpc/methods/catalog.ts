import { ExpectedError } from '../../../../proto/errors.ts';
import { limitRegisteredChecks } from '../../../../proto/schema/registration-limit.ts';
import { catalogRpc } from '../../../../proto/schema/rpc/catalog.ts';
import { costOf, type Writer } from '../../../leader/rate-limits.ts';
import { remoteCounts } from '../../../state/catalog/remote-counts.ts';
import { refuseReservedWrite } from '../../../state/catalog/reserved-writes.ts';
import { catalogRead } from '../../../state/reads/catalog.ts';
import { eventSnapshotRead } from '../../../state/reads/event-snapshot.ts';
import { defineMethods, localRead } from '../method.ts';
import { indexesMethod, queryMethod, versionsMethod } from '../read-methods.ts';
import { limitedToRights, requireWrite } from './catalog-access.ts';
import { leaderTasksOf } from './context.ts';
import { proposeUnlessRefused } from './propose-unless-refused.ts';

/** Maximum size of one registration in bytes, equal to Consul's limit for a KV value. */
const writeBytesMax = 512 * 1024;

export const catalogMethods = defineMethods(catalogRpc, {
  'catalog.query': queryMethod(catalogRead, (context) => context.catalogRead),
  'catalog.indexes': indexesMethod(catalogRead, (context) => context.catalogRead),
  'catalog.listed': queryMethod(eventSnapshotRead(catalogRead), (context) =>
    eventSnapshotRead(context.catalogRead),
  ),
  'catalog.metrics': {
    access: 'servers',
    ...localRead,
    handle: (_, { consensus }) => {
      const { catalog } = consensus.fsm.state;
      const { lookups } = catalog;
      const remote = remoteCounts(catalog.nodes(), consensus.fsm.state.revokedNames);
      return { nodes: lookups.namesByState(), checks: lookups.checkStatus.counts(), remote };
    },
  },
  'catalog.targetMetrics': {
    access: 'servers',
    ...localRead,
    handle: async (_, { context }) => {
      const { targetMeasurements } = leaderTasksOf(context);
      if (targetMeasurements === null) throw new ExpectedError('NO_LEADER');
      return { checks: await targetMeasurements.read() };
    },
  },
  'catalog.versions': versionsMethod(catalogRead, (context) => context.catalogRead),
  'catalog.write': {
    access: requireWrite,
    runsOn: 'leader',
    idempotency: ({ idempotencyKey }) => (idempotencyKey === null ? 'notIdempotent' : 'idempotent'),
    handle: async ({ body, idempotencyKey }, request) => {
      const { context, consensus, caller } = request;
      if (body.kind === 'catalog.register') limitRegisteredChecks(body.checks.length);
      refuseReservedWrite(body, consensus.fsm.state.catalog);
      const { rateLimits, sizeLimit } = leaderTasksOf(context);
      const allowed = limitedToRights(body, { caller, consensus });
      const command = allowed.kind === 'catalog.register' ? { ...allowed, limit: sizeLimit } : allowed;
      const [node, events] =
        body.kind === 'catalog.register' ? [body.node.name, body.checks.length + 2] : [body.node, 1];
      // A token without `node:write` has its own rate limit, so that it cannot use up the limit that the
      // node's agent needs to report failures.
      const access = caller.access();
      const writer: Writer = access.allows('node:write', node)
        ? { kind: 'node', node }
        : { kind: 'token', node, accessorId: access.accessorId };
      // Two programs may choose the same key, and the write of the second must not be taken for a repetition.
      const ownKey = idempotencyKey && {
        ...idempotencyKey,
        client: access.accessorId || idempotencyKey.client,
      };
      const { index, offset } = await rateLimits.write(writer, costOf(body, events), () => {
        request.authorize();
        return proposeUnlessRefused(consensus, command, ownKey, writeBytesMax);
      });
      return { index, offset };
    },
  },
});
