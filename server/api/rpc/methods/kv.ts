/** RPC methods for the key-value store and its transactions. */
import type { Access } from '../../../../proto/acl/access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { KeyOperation, OperationError, TransactionResult } from '../../../../proto/rpc/rpc.ts';
import { isWrite, kvBytesMax } from '../../../../proto/schema/kv.ts';
import { kvRpc } from '../../../../proto/schema/rpc/kv.ts';
import { readTransaction } from '../../../state/fsm/kv/transaction.ts';
import { keyRead } from '../../../state/reads/kv.ts';
import { defineMethods } from '../method.ts';
import { byReadMode, indexesMethod, queryMethod, versionsMethod } from '../read-methods.ts';
import { leaderTasksOf } from './context.ts';

/** Maximum size of a `kv.write` command. It leaves room for the largest value in base64, plus its key. */
const commandBytesMax = 2 * kvBytesMax;

export const kvMethods = defineMethods(kvRpc, {
  'kv.query': queryMethod(keyRead),
  'kv.indexes': indexesMethod(keyRead),
  'kv.versions': versionsMethod(keyRead),
  'kv.write': {
    access: 'filtered',
    runsOn: 'leader',
    idempotency: 'notIdempotent',
    admit: ({ operations }, { context }, run) => context.keyWrites.run(operations, run),
    async handle({ operations }, { consensus, context, caller }) {
      const access = caller.access();
      const errors = deniedOperations(access, operations);
      if (errors.length > 0) return { results: [], errors };
      // Require some write permission. A transaction of only reads needs no permission, so anybody could use
      // it to fill the Raft log.
      if (!access.allowsAny('key:write')) throw access.denied('key:write', 'any key');
      const command = {
        kind: 'kv.write',
        operations,
        bytesMax: leaderTasksOf(context).storeBytesMax,
      } as const;
      return readable(access, await consensus.raftNode.propose(command, null, commandBytesMax));
    },
  },
  'kv.read': {
    ...byReadMode(),
    handle({ operations }, { consensus: { fsm, raftNode }, caller }) {
      if (operations.some(isWrite)) throw new ExpectedError('BAD_REQUEST', 'kv.read cannot write');
      const access = caller.access();
      const errors = deniedOperations(access, operations);
      return {
        knownLeader: raftNode.softState.leader !== null,
        lastContactMs: Math.round(raftNode.lastContactMs),
        ...(errors.length > 0
          ? { results: [], errors }
          : readable(access, readTransaction(fsm.state, operations, access.allowsAny('key:read')))),
      };
    },
  },
});

function deniedOperations(access: Access, operations: readonly KeyOperation[]): OperationError[] {
  if (access.isUnrestricted) return [];
  return operations.flatMap((operation, at) => {
    const { verb, key } = operation;
    // As in Consul, `get` operations are never denied. Their results are filtered instead.
    if (verb.startsWith('get')) return [];
    const permission = isWrite(operation) ? 'key:write' : 'key:read';
    const isTree = verb === 'delete-tree';
    if (isTree ? access.allowsPrefix(permission, key) : access.allows(permission, key)) return [];
    const subject = `${isTree ? 'all keys that begin with ' : ''}${JSON.stringify(key)}`;
    return [{ at, kind: 'denied', what: access.denied(permission, subject).message } as const];
  });
}

function readable(access: Access, { results, errors }: TransactionResult): TransactionResult {
  if (access.allowsAll('key:read')) return { results, errors };
  return { results: results.filter(({ key }) => access.allows('key:read', key)), errors };
}
