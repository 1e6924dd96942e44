/** The catalog and the members as one token may read them, for DNS, whose clients send no token. The servers filter the catalog. */
import { Access } from '../../proto/acl/access.ts';
import { Authorizer } from '../../proto/acl/authorizer.ts';
import { isExpected } from '../../proto/errors.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { Membership } from '../gossip/membership.ts';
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
  /** Members are read without waiting, so they use the rights of the last query. */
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
