/** Servers need no token, so access control holds only if their certificates are verified. */
import type { AgentConfig } from '../config/agent-config.ts';

/** The warning for the start and for `rollcall doctor`; null if there is nothing to warn about. */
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
