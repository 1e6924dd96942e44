/** Who may do on-call work: acknowledge problems, add and remove silences, and start and end maintenance. */
import type { Access } from './access.ts';

/** The name of the built-in policy that has `oncall:write` and the rights of a viewer. */
export const onCallPolicyName = 'on-call';

/** Each of these permissions allows acknowledgements and silences in the whole cluster. */
export const silencePermissions = ['oncall:write', 'operator:write'] as const;

export function maySilence(access: Access): boolean {
  return silencePermissions.some((permission) => access.allows(permission));
}

/**
 * Throws PERMISSION_DENIED unless `maySilence` is true. The error names the smaller of the two permissions.
 */
export function requireSilencing(access: Access): void {
  if (!maySilence(access)) throw access.denied('oncall:write', '');
}

/** Whether `oncall:write` lets the token start and end the maintenance of this node and its services. */
export function isOnCallFor(access: Access, node: string): boolean {
  return access.allows('oncall:write') && access.allows('node:read', node);
}

/**
 * Throws PERMISSION_DENIED unless the token may change the maintenance of this node through another agent.
 */
export function requireRemoteMaintenance(access: Access, node: string): void {
  requireSilencing(access);
  access.require(access.allows('oncall:write') ? 'node:read' : 'node:write', node);
}
