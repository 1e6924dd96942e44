/**
 * Warns when ACLs are enabled but server certificates are not verified. Servers need no token, so any member
 * could then pose as a server.
 */
import type { AgentConfig } from '../../config/agent-config.ts';

/**
 * Returns the warning that is shown at startup and by `rollcall doctor`, or null if the configuration is
 * safe.
 */
export function unverifiedServers({
  acl,
  tls,
  server,
}: AgentConfig): { message: string; advice: string } | null {
  const missing = [
    ...(server && !tls?.verifyIncoming ? ['verify_incoming'] : []),
    ...(tls?.verifyServerHostname ? [] : ['verify_server_hostname']),
  ];
  if (acl === null || missing.length === 0) return null;
  const risk = server
    ? 'read and change everything without a token'
    : 'receive the tokens that this agent sends';
  return {
    message: `Access control is on, but servers are not verified: any member can pose as a server and ${risk}.`,
    advice: `Set ${missing.join(' and ')} in tls.internal_rpc.`,
  };
}
