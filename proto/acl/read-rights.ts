/** Which tokens get the same rows from a table. Servers label their answers with it, and agents share answers by it. */
import type { Access } from './access.ts';
import type { Permission } from './permission.ts';

/** The tables with blocking queries, and the permissions by which their rows are filtered. */
const permissions = {
  catalog: ['node:read', 'service:read'],
} as const satisfies Record<string, readonly Permission[]>;

export type ReadTable = keyof typeof permissions;

/** The rights of all tokens from which nothing of a table is hidden, whatever else they may do. */
export const allRows = 'all';

export function readRights(table: ReadTable, access: Access): string {
  return permissions[table].every((permission) => access.allowsAll(permission)) ? allRows : access.rightsKey;
}
