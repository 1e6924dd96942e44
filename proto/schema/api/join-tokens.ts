/** The endpoints that list and revoke join tokens, and that list revoked hosts. */

import { z } from 'zod';
import { roles } from '../../enrollment/join-token.ts';
import { listedPatterns } from './allowed-services.ts';
import { count, text } from './fields.ts';
import { flagParameter, type JsonOf, operation } from './operation.ts';

export const listedHostsMax = 100;

export const joinToken = z.object({
  ID: text,
  Role: z.enum(roles),
  Site: text.optional().describe('The site of its hosts. Only a token with the role `remote` can have one.'),
  State: z.enum(['valid', 'expired', 'used', 'revoked']),
  Uses: count,
  MaxUses: count.nullable().describe('Null: any number of hosts.'),
  Expires: text,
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

const revokedHosts = z.object({
  Revoked: z.array(text).describe(`At most ${listedHostsMax} names.`),
  RevokedCount: count,
  Servers: z
    .array(text)
    .describe('Hosts of the token that were not revoked, because they are servers of the cluster.'),
});
export type ApiRevokedHosts = JsonOf<typeof revokedHosts>;

export const joinTokenOperations = {
  'GET /v1/enrollment/revoked-members': operation({
    summary: 'Lists the names of the gossip members whose certificates are revoked. Needs no leader.',
    answer: z.array(text),
  }),
  'GET /v1/join-tokens': operation({
    summary:
      'Lists the join tokens, without their secrets. A new host needs a join token for `rollcall enroll`.',
    answer: z.array(joinToken),
  }),
  'DELETE /v1/join-tokens/{id}': operation({
    summary: 'Revokes a join token, so that no further host can enroll with it.',
    query: {
      hosts: flagParameter(
        'hosts',
        'Also revoke the hosts that have enrolled with it, except for servers of the cluster.',
      ),
    },
    answer: revokedHosts,
  }),
};
