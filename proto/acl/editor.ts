/**
 * Who may read and change definitions. An operator may store any, an editor only harmless targets and cron jobs, and
 * a reviewer may compare all with files.
 */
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
  throw mustReadAll(access);
}

function mustReadAll(access: Access): Error {
  return access.denied(access.allowsAll('node:read') ? 'service:read' : 'node:read', 'all names');
}

export const readPermissions = ['definitions:read', ...editPermissions] as const;

/** Whether the token may read all kinds of definitions, but none of their secrets. */
export function isReviewer(access: Access): boolean {
  return !access.allows('operator:write') && access.allows('definitions:read') && access.readsAll;
}

/** Throws PERMISSION_DENIED unless the token may read at least targets and cron jobs. */
export function requireDefinitionsRead(access: Access): void {
  if (mayEdit(access) || isReviewer(access)) return;
  if (!access.allows('editor:write')) access.require('definitions:read');
  throw mustReadAll(access);
}

/** Whether the limits of an editor apply to a token that may edit. */
export function isOnlyEditor(access: Access): boolean {
  return !access.allows('operator:write');
}
