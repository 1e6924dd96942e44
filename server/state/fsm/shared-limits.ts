/**
 * The limits that all users of a cluster share: when one user exhausts a limit, everybody else's requests are
 * refused too. At 80 % of a limit the servers raise a warning, whose `Check` is `_server_` followed by the
 * limit's key, such as `_server_sessions`.
 *
 * To add a limit, add an entry here and refuse requests with `tooMany`. The compiler then requires a
 * measurement for it in `server/leader/self-monitoring/limit-usage.ts`, and a test requires a row in
 * `docs/reference/limits.md`.
 */
import { appliedDefinitionsMax } from '../../../proto/schema/rpc/applied.ts';
import { silencesMax } from '../../../proto/schema/rpc/silences.ts';
import { type CommandError, reject } from './outcome.ts';

export interface SharedLimit {
  /** Name of what is counted, in the plural, for use in messages. */
  readonly what: string;
  /** The limit. Omitted if it depends on a server's configuration or host. */
  readonly max?: number;
  /** Set if the limit is in bytes. By default it is a number of items. */
  readonly isBytes?: true;
  /**
   * Advice for an operator who has reached this limit. It is inserted into a sentence, so it is in lower case
   * and has no period.
   */
  readonly advice: string;
}

const pruneAdvice = 'remove unused definitions with `rollcall apply --prune`';

export const sharedLimits = {
  store: {
    what: 'keys and values',
    isBytes: true,
    advice: 'delete keys, or raise limits.kv_max_store_size on all servers',
  },
  sessions: { what: 'sessions', max: 50_000, advice: 'destroy unused ones, or give them a TTL' },
  tokens: { what: 'tokens', max: 100_000, advice: 'remove unused ones with `rollcall acl token delete`' },
  // This is half of the limit for all tokens, so that logins leave room for the operators' tokens.
  login_tokens: {
    what: 'tokens from logins',
    max: 50_000,
    advice: 'delete unused ones, and set MaxTokenTTL in the auth method',
  },
  policies: { what: 'policies', max: 10_000, advice: 'remove unused ones with `rollcall acl policy delete`' },
  roles: { what: 'roles', max: 10_000, advice: 'remove unused ones with DELETE /v1/acl/role/ID' },
  auth_methods: {
    what: 'auth methods',
    max: 100,
    advice: 'remove unused ones with DELETE /v1/acl/auth-method/NAME',
  },
  // This limit is low because each login evaluates all binding rules of its auth method.
  binding_rules: {
    what: 'binding rules',
    max: 1_000,
    advice: 'remove unused ones with DELETE /v1/acl/binding-rule/ID',
  },
  join_tokens: {
    what: 'valid join tokens',
    max: 1_000,
    advice: 'revoke unused ones with `rollcall join-token revoke`',
  },
  // Each enrolled node also uses three ACL tokens, which count toward the limit `tokens`.
  enrolled_nodes: {
    what: 'enrolled nodes',
    max: 30_000,
    advice: 'remove hosts that are gone with `rollcall force-leave`',
  },
  silences: {
    what: 'silences',
    max: silencesMax,
    advice: 'remove unused ones with `rollcall silence remove`',
  },
  cursors: {
    what: 'cursors',
    max: 10_000,
    advice: 'remove unused ones with DELETE /v1/events/cursors/NAME',
  },
  fleet_checks: { what: 'fleet checks', max: appliedDefinitionsMax.fleet_checks, advice: pruneAdvice },
  targets: { what: 'checks of targets', max: appliedDefinitionsMax.targets, advice: pruneAdvice },
  cron_jobs: { what: 'cron jobs', max: appliedDefinitionsMax.cron_jobs, advice: pruneAdvice },
  // Total size of the definitions as JSON. Every server holds them in memory and in its snapshots.
  definitions: { what: 'applied definitions', max: 6 * 1024 * 1024, isBytes: true, advice: pruneAdvice },
  connections: {
    what: 'RPC connections',
    advice:
      'stop a host that opens many, add servers, or raise the limit of open files if it is below 65,536',
  },
  streams: {
    what: 'streams of one RPC connection',
    advice: 'move subscribers and blocking queries to other agents, or let them share a token',
  },
} as const satisfies Record<string, SharedLimit>;

export type LimitName = keyof typeof sharedLimits;
export const limitNames = Object.keys(sharedLimits) as LimitName[];

export function isLimitName(name: string): name is LimitName {
  return Object.hasOwn(sharedLimits, name);
}

export const enrolledNodesMax = sharedLimits.enrolled_nodes.max;

/**
 * Returns the error with which a command is rejected when a limit is reached, for example
 * `tooMany(sharedLimits.sessions)`.
 */
export function tooMany({ what, max, advice }: Extract<(typeof sharedLimits)[LimitName], { max: number }>): {
  error: CommandError;
} {
  return reject('BUSY', `too many ${what} (limit ${max}): ${advice}`);
}
