/**
 * Gives the same label to all ACL tokens that may see the same rows of a table. Servers attach the label to
 * their answers, so that an agent can share one answer among all requests whose tokens have that label.
 */
import type { Access } from './access.ts';
import type { Permission } from './permission.ts';

/** The tables with blocking queries, and the permissions by which their rows are filtered. */
const permissions = {
  catalog: ['node:read', 'service:read'],
  kv: ['key:read'],
  session: ['session:read'],
} as const satisfies Record<string, readonly Permission[]>;

export type ReadTable = keyof typeof permissions;

/** Label of tokens that may read every row of a table, whatever their other permissions are. */
export const allRows = 'all';

/** Label of tokens that may read all nodes and the one service that a query asks for. */
export const wholeService = 'service';

/**
 * Returns the label that the token shares with all tokens that may see the same rows of a query on `table`.
 * If the result can only contain one service, pass its exact name as `service`.
 */
export function readRights(table: ReadTable, access: Access, service?: string): string {
  if (permissions[table].every((permission) => access.allowsAll(permission))) return allRows;
  const isWhole =
    service !== undefined && access.allowsAll('node:read') && access.allows('service:read', service);
  return isWhole ? wholeService : access.rightsKey;
}
