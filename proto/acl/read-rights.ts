/** Which tokens get the same rows from a table. Servers label their answers with it, and agents share answers by it. */
import type { Access } from './access.ts';
import type { Permission } from './permission.ts';

/** The tables with blocking queries, and the permissions by which their rows are filtered. */
const permissions = {
  catalog: ['node:read', 'service:read'],
  kv: ['key:read'],
  session: ['session:read'],
} as const satisfies Record<string, readonly Permission[]>;

export type ReadTable = keyof typeof permissions;

/** The rights of all tokens from which nothing of a table is hidden, whatever else they may do. */
export const allRows = 'all';

/** The rights of tokens that may read all nodes and the one service that a query names. */
export const wholeService = 'service';

/** `service`: the exact name of the only service of which the result has rows, if there is one. */
export function readRights(table: ReadTable, access: Access, service?: string): string {
  if (permissions[table].every((permission) => access.allowsAll(permission))) return allRows;
  const isWhole =
    service !== undefined && access.allowsAll('node:read') && access.allows('service:read', service);
  return isWhole ? wholeService : access.rightsKey;
}
