/** Schemas of the routes that list and revoke join tokens, and that list revoked hosts. */

import * as z from 'zod';
import { roles } from '../../enrollment/join-token.ts';
import { listedPatterns } from './allowed-services.ts';
import { count, text } from './fields.ts';
import { flagParameter, type JsonOf } from './operation.ts';

export const listedHostsMax = 100;

export const joinToken = z.object({
  ID: text,
  Role: z.enum(roles),
  Site: text.optional().describe('The site of its hosts. Only a token with the role `remote` can have one.'),
  Nodes: z.array(text).optional().describe('Patterns for the names that its hosts may take. Missing: any.'),
  Replace: z.literal(true).optional().describe('Its hosts may replace remote hosts that are not running.'),
  State: z.enum(['valid', 'expired', 'used', 'revoked']),
  Uses: count,
  MaxUses: count.nullable().describe('Null: any number of hosts.'),
  Expires: text.describe('In the year 9999 if the token never expires.'),
  Description: text,
  Services: listedPatterns,
  Hosts: z
    .array(z.object({ Node: text, InCatalog: z.boolean() }))
    .describe(
      `At most ${listedHostsMax} of the hosts that are enrolled with it, first those that are not in the catalog.`,
    ),
  HostCount: count,
});
export type ApiJoinToken = JsonOf<typeof joinToken>;

export const revokedHosts = z.object({
  Revoked: z.array(text).describe(`At most ${listedHostsMax} names.`),
  RevokedCount: count,
  Servers: z
    .array(text)
    .describe('Hosts of the token that were not revoked, because they are servers of the cluster.'),
});
export type ApiRevokedHosts = JsonOf<typeof revokedHosts>;

export const revocationQuery = {
  hosts: flagParameter(
    'hosts',
    'Also revoke the hosts that have enrolled with it, except for servers of the cluster.',
  ),
};
