/** Access control (`acl`), with Consul's keys. */

import * as z from 'zod';
import type { Problems } from '../problems.ts';
import { block, combined, value } from '../setting.ts';
import { placeOfKey, plainAt, type SourceObject } from '../sources/source-tree.ts';
import { duration, toMs } from './value-types.ts';

const token = {
  schema: z.string().max(1_024),
  secret: true,
  convert: (given?: string) => given ?? '',
} as const;

export const aclSettings = block('acl', 'Access control with tokens and policies.', {
  /** The ACL settings. Null if ACLs are off, in which case every client may do everything. */
  acl: combined({
    key: 'acl',
    from: {
      enabled: value({
        key: 'acl.enabled',
        description:
          'Turns on access control, so that the agent verifies the ACL token of each request. Set this key on all agents of the cluster.',
        schema: z.boolean(),
      }),
      defaultPolicy: value({
        key: 'acl.default_policy',
        description: 'Whether requests that no policy covers are allowed (the default) or denied.',
        schema: z.enum(['allow', 'deny']),
        convert: (policy) => policy ?? 'allow',
      }),
      downPolicy: value({
        key: 'acl.down_policy',
        description:
          'What the agent does while no server can verify tokens. It can allow all requests, deny all requests, or use the last known rights of each token (extend-cache, the default).',
        schema: z.enum(['allow', 'deny', 'extend-cache', 'async-cache']),
        convert: (policy) => policy ?? 'extend-cache',
      }),
      keepsTokens: value({
        key: 'acl.enable_token_persistence',
        description: 'Keep tokens on disk that were set with `PUT /v1/agent/token/…`.',
        schema: z.boolean(),
        convert: (keeps) => keeps ?? false,
      }),
      tokenTtlMs: value({
        key: 'acl.token_ttl',
        description: 'How long an agent uses the rights of a token without asking a server.',
        schema: duration(0, '0s'),
        // Same default as Consul.
        default: '30s',
        convert: toMs,
      }),
    },
    convert: ({ enabled, ...acl }) => (enabled ? acl : null),
    reload: 'restart',
  }),
  /** The secrets of the tokens in `acl.tokens`. A token that is not set is ''. */
  aclTokens: combined({
    key: 'acl.tokens',
    from: block(
      'acl.tokens',
      'The secrets of the tokens that the agent uses. To keep a secret out of the configuration, refer to a file or an environment variable.',
      {
        initialManagement: value({
          key: 'acl.tokens.initial_management',
          description:
            'Secret of the first management token, which the servers create. Without it, use `rollcall acl bootstrap`.',
          ...token,
        }),
        agent: value({
          key: 'acl.tokens.agent',
          description:
            'Token with which the agent writes its node, services and checks to the catalog; default: the token in `acl.tokens.default`.',
          ...token,
        }),
        default: value({
          key: 'acl.tokens.default',
          description:
            'Token that the agent uses for requests that carry no token; default: the anonymous token.',
          ...token,
        }),
        dns: value({
          key: 'acl.tokens.dns',
          description:
            'Token with which the agent answers DNS queries; default: the token in `acl.tokens.default`.',
          ...token,
        }),
        agentRecovery: value({
          key: 'acl.tokens.agent_recovery',
          description: 'Token that may manage this agent, also when no server can be reached.',
          ...token,
        }),
        master: value({
          key: 'acl.tokens.master',
          description: 'Older name of initial_management.',
          ...token,
        }),
        agentMaster: value({
          key: 'acl.tokens.agent_master',
          description: 'Older name of agent_recovery.',
          ...token,
        }),
      },
    ),
    convert: ({ master, agentMaster, ...tokens }) => ({
      ...tokens,
      initialManagement: tokens.initialManagement || master,
      agentRecovery: tokens.agentRecovery || agentMaster,
    }),
    reload: 'live',
  }),
});

/** Reports ACL settings that lack `acl.enabled`. */
export function checkAcl(tree: SourceObject, problems: Problems): void {
  const path = ['acl'];
  const hasToken = Object.values(plainAt(tree, ['acl', 'tokens']) ?? {}).some((secret) => secret !== '');
  const isAsked = plainAt(tree, ['acl', 'default_policy']) === 'deny' || hasToken;
  if (isAsked && plainAt(tree, ['acl', 'enabled']) === undefined) {
    problems.error(
      placeOfKey(tree, path),
      path,
      'has no effect without `enabled`: set acl.enabled to true or false',
    );
  }
}
