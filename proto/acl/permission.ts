/**
 * The resources that ACL rules can grant access to. The names are those of Consul's rule language, except
 * `check`, `cron_job`, `cursor`, `definitions`, `editor` and `oncall`, which rollcall adds.
 */

export const resources = [
  'acl',
  'agent',
  'check',
  'cron_job',
  'cursor',
  'definitions',
  'editor',
  'event',
  'key',
  'keyring',
  'node',
  'oncall',
  'operator',
  'query',
  'service',
  'session',
] as const;

export type Resource = (typeof resources)[number];

/** Resources whose rules take no name, as in `operator = "read"`. */
export const unnamedResources: ReadonlySet<Resource> = new Set([
  'acl',
  'definitions',
  'editor',
  'keyring',
  'oncall',
  'operator',
]);

/** A resource and an access level, written as in Consul's error messages: `service:write`. */
export type Permission = `${Resource}:${'read' | 'write'}`;
