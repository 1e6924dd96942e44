/** Checks the protocol versions of members. `localProtocolVersions` explains the six bytes. */
import { localProtocolVersions } from './local-node.ts';

/**
 * Whether the member and this agent each speak protocol versions that the other supports, both for memberlist
 * and for Serf.
 * This agent checks every member before accepting it, because one incompatible member can block all joins.
 * memberlist accepts such a member unchecked over UDP, but checks versions in every push/pull
 * (`verifyProtocol`), and rejects the whole exchange until that member is gone. A plain memberlist program,
 * whose Serf version range is 0 to 0, is enough to cause this.
 */
export function isCompatible(vsn: Uint8Array): boolean {
  // memberlist ignores members with a minimum version of 0.
  return (
    vsn.length === 6 &&
    vsn[0]! > 0 &&
    supports(vsn, localProtocolVersions) &&
    supports(localProtocolVersions, vsn)
  );
}

function supports(receiver: Uint8Array, sender: Uint8Array): boolean {
  return [0, 3].every((at) => receiver[at]! <= sender[at + 2]! && sender[at + 2]! <= receiver[at + 1]!);
}
