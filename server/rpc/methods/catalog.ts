import { catalogRpc } from '../../../proto/schema/rpc/catalog.ts';
import { refuseReservedWrite } from '../../catalog/reserved-writes.ts';
import { catalogRead } from '../../reads/catalog.ts';
import { defineMethods } from '../method.ts';
import { indexesMethod, queryMethod, versionsMethod } from '../read-methods.ts';
import { limitedToRights, requireWrite } from './catalog-access.ts';

/** Maximum bytes of one registration, as Consul's limit for a value. */
const writeBytesMax = 512 * 1024;

export const catalogMethods = defineMethods(catalogRpc, {
  'catalog.query': queryMethod(catalogRead),
  'catalog.indexes': indexesMethod(catalogRead),
  'catalog.metrics': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'read',
    handle: (_, { consensus }) => {
      const { lookups } = consensus.fsm.state.catalog;
      return { nodes: lookups.namesByState(), checks: lookups.checkStatus.counts() };
    },
  },
  'catalog.versions': versionsMethod(catalogRead),
  'catalog.write': {
    access: requireWrite,
    runsOn: 'leader',
    idempotency: ({ idempotencyKey }) => (idempotencyKey === null ? 'notIdempotent' : 'idempotent'),
    handle: async ({ body, idempotencyKey }, { consensus, caller }) => {
      refuseReservedWrite(body, consensus.fsm.state.catalog);
      const { index, offset } = await consensus.raftNode.propose(
        limitedToRights(body, caller),
        idempotencyKey,
        writeBytesMax,
      );
      return { index, offset };
    },
  },
});
