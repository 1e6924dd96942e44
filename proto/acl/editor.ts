/** Who may edit targets and cron jobs. An operator may store any definition, and an editor only harmless ones. */
import type { Access } from './access.ts';

export const editPermissions = ['editor:write', 'operator:write'] as const;

/** An editor must be able to read everything, because definitions and warnings name any node or service. */
export function mayEdit(access: Access): boolean {
  return access.allows('operator:write') || (access.allows('editor:write') && access.readsAll);
}

/** Throws PERMISSION_DENIED unless `mayEdit` is true. */
export function requireEditing(access: Access): void {
  if (mayEdit(access)) return;
  access.require('editor:write');
  throw access.denied(access.allowsAll('node:read') ? 'service:read' : 'node:read', 'all names');
}

/** Whether the limits of an editor apply to a token that may edit. */
export function isOnlyEditor(access: Access): boolean {
  return !access.allows('operator:write');
}
