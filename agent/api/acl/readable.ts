/**
 * Restricts the catalog and the member list to what one token may read. DNS uses this, because its clients
 * send no token. The catalog is filtered by the servers, and the member list is filtered here.
 */
import { Access } from '../../../proto/acl/access.ts';
import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import type { AccessControl } from './access-control.ts';

const noAccess = new Access(new Authorizer([], 'deny'), '', '');

interface Readable {
  readonly rpc: Rpc;
  readonly membership: Pick<Membership, 'members' | 'member'>;
}

export function readable(
  { rpc, membership }: Readable,
  accessControl: Pick<AccessControl, 'accessOf'>,
  secret: () => string,
): Readable {
  /**
   * The token's permissions as of the last RPC call. The member list is read synchronously, so it cannot wait
   * for the token to be resolved.
   */
  let access = noAccess;
  const isReadable = ({ name }: { readonly name: string }) => access.allows('node:read', name);
  return {
    membership: {
      members: () => membership.members().filter(isReadable),
      member: (name) => {
        const member = membership.member(name);
        return member !== undefined && isReadable(member) ? member : undefined;
      },
    },
    rpc: {
      stream: (method, params, options) => rpc.stream(method, params, { ...options, token: secret() }),
      send: (method, params) => rpc.send(method, params),
      call: async (method, params, options) => {
        try {
          access = await accessControl.accessOf(secret());
        } catch (error) {
          if (isExpected(error, 'TOKEN_UNKNOWN')) access = noAccess;
          throw error;
        }
        return rpc.call(method, params, { ...options, token: secret() });
      },
    },
  };
}
