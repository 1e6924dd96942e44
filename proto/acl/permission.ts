/** What a token can allow: reading or writing a kind of thing. The names are those of Consul's rule language, which has no `check`. */

export const resources = [
  'acl',
  'agent',
  'check',
  'event',
  'key',
  'keyring',
  'node',
  'operator',
  'query',
  'service',
  'session',
] as const;

export type Resource = (typeof resources)[number];

/** These have one level for everything: `operator = "read"`. */
export const unnamedResources: ReadonlySet<Resource> = new Set(['acl', 'keyring', 'operator']);

/** As in Consul's messages: `service:write`. */
export type Permission = `${Resource}:${'read' | 'write'}`;
