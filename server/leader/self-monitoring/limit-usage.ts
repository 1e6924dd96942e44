/**
 * Measures how much of each cluster-wide limit is used, and by whom. The totals are read every few seconds,
 * so they must be cheap to compute. The largest users are determined only when a warning begins.
 *
 * Rows do not record the token that wrote them, so a "user" is something that rows have in common, such as a
 * node or the start of their names. Any token that may read a server's node can see the warning, so the text
 * that names a user must never contain a secret, a session id or a whole key.
 */

import type { KeyRow } from '../../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import type { AclToken } from '../../../proto/schema/acl.ts';
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import type { DefinitionKind } from '../../../proto/schema/definitions/applied.ts';
import type { ServerLimitName } from '../../../proto/schema/rpc/self-monitoring.ts';
import type { AppliedRow } from '../../state/fsm/applied/state.ts';
import { joinTokenState } from '../../state/fsm/enrollment/rules.ts';
import { sizeOf } from '../../state/fsm/kv/key-store.ts';
import type { LimitName } from '../../state/fsm/shared-limits.ts';
import { lastEnd } from '../../state/fsm/silences/table.ts';
import type { State } from '../../state/fsm/state.ts';

/**
 * The limits that apply to the replicated state. The remaining limits apply per server, and each server
 * measures those itself.
 */
export type StateLimitName = Exclude<LimitName, ServerLimitName>;

export interface Usage {
  /** An upper bound for `used()` that is available in constant time. */
  readonly atMost: number;
  /**
   * Computes the exact usage. It leaves out rows that the servers delete when they need room, such as expired
   * tokens.
   */
  used(): Work<number>;
  /** Returns the largest group of rows for each way of grouping them, such as by name and by node. */
  largestUsers(): Work<Array<{ readonly user: string; readonly amount: number }>>;
}

interface Table<Row> {
  rows(): Iterable<Row>;
  /** The sum of `amountOf` of all rows. */
  readonly total: number;
  /**
   * The ways of grouping rows. Each function returns the name of a row's group, such as `the node "web-1"`.
   */
  readonly groupings: ReadonlyArray<(row: Row) => string>;
  /** Returns how much a row counts toward the limit. Default: 1. */
  readonly amountOf?: (row: Row) => number;
  /** Whether a row counts toward the limit. Default: all rows count. */
  readonly counts?: (row: Row) => boolean;
}

const nameLengthMax = 60;
const keysPerStep = 1_000;

/**
 * Returns the usage of each limit of the replicated state. `wallMs` is the leader's time in Unix
 * milliseconds.
 */
export function usagesOf(state: Readonly<State>, wallMs: number): Record<StateLimitName, Usage> {
  const { acl, applied, keys } = state;
  const isValid = ({ expiresWallMs }: AclToken) => expiresWallMs === null || expiresWallMs > wallMs;
  const checksOfTarget = ({ name }: AppliedRow) =>
    state.catalog.checksOf(name).filter(({ id }) => !isReservedCheckId(id)).length;
  const definitions = () => definitionKinds.flatMap((kind) => [...applied[kind].values()]);
  const totals = fleetTotals(state, definitions, checksOfTarget);
  const ofKind = (kind: DefinitionKind) => ({ ...rowsOf(applied[kind]), groupings: [byName] });
  return {
    store: usageOf({
      rows: () => keyRows(state),
      total: keys.bytes,
      amountOf: sizeOf,
      groupings: [({ key }) => `the keys ${quoted(keyPrefix(key))}`],
    }),
    sessions: usageOf({
      ...rowsOf(state.sessions),
      groupings: [byName, ({ node }) => `the node ${quoted(node)}`],
    }),
    tokens: usageOf({ ...rowsOf(acl.tokens), counts: isValid, groupings: [originOfToken] }),
    login_tokens: usageOf({
      ...rowsOf(acl.tokens),
      total: acl.logins.all,
      counts: (token) => token.login !== undefined && isValid(token),
      groupings: [originOfToken],
    }),
    policies: usageOf({ ...rowsOf(acl.policies), groupings: [byName] }),
    roles: usageOf({ ...rowsOf(acl.roles), groupings: [byName] }),
    auth_methods: usageOf({ ...rowsOf(acl.authMethods), groupings: [byName] }),
    binding_rules: usageOf({
      ...rowsOf(acl.bindingRules),
      groupings: [({ authMethod }) => `the auth method ${quoted(authMethod)}`],
    }),
    join_tokens: usageOf({
      ...rowsOf(state.joinTokens),
      counts: (token) => joinTokenState(token, wallMs) === 'valid',
      groupings: [byDescription],
    }),
    enrolled_nodes: usageOf({
      ...rowsOf(state.enrolledNodes),
      counts: ({ isReplaceable }) => !isReplaceable,
      groupings: [({ joinTokenId }) => `the join token with the id ${quoted(joinTokenId)}`],
    }),
    silences: usageOf({
      ...rowsOf(state.silences),
      counts: (silence) => silence.host === undefined && lastEnd(silence) > wallMs,
      groupings: [({ by }) => `the author ${quoted(by)}`],
    }),
    cursors: usageOf({
      rows: () => state.cursors.keys(),
      total: state.cursors.size,
      groupings: [(name) => byName({ name })],
    }),
    fleet_checks: usageOf(ofKind('fleet_checks')),
    targets: usageOf({ ...ofKind('targets'), total: totals.targetChecks, amountOf: checksOfTarget }),
    cron_jobs: usageOf(ofKind('cron_jobs')),
    definitions: usageOf({
      rows: definitions,
      total: totals.length,
      amountOf: ({ source }) => source.length,
      groupings: [(row) => `${byName(row)} in ${row.kind}`],
    }),
  };
}

function rowsOf<Row>(table: ReadonlyMap<string, Row>): Pick<Table<Row>, 'rows' | 'total'> {
  return { rows: () => table.values(), total: table.size };
}

function usageOf<Row>({ rows, total, groupings, amountOf = () => 1, counts }: Table<Row>): Usage {
  const forEachCounted = (visit: (row: Row) => void) =>
    forEachSliced(rows(), (row) => (counts?.(row) ?? true) && visit(row));
  return {
    atMost: total,
    *used() {
      if (counts === undefined) return total;
      let sum = 0;
      yield* forEachCounted((row) => {
        sum += amountOf(row);
      });
      return sum;
    },
    *largestUsers() {
      const users = [];
      for (const groupOf of groupings) {
        const amounts = new Map<string, number>();
        let largest = { user: '', amount: 0 };
        yield* forEachCounted((row) => {
          const user = groupOf(row);
          const amount = (amounts.get(user) ?? 0) + amountOf(row);
          amounts.set(user, amount);
          if (amount > largest.amount) largest = { user, amount };
        });
        users.push(largest);
      }
      return users;
    },
  };
}

/** Cache of the totals over all applied definitions, which change only with a `rollcall apply`. */
const knownTotals = new WeakMap<State['applied'], { index: number; targetChecks: number; length: number }>();

function fleetTotals(
  { applied, appliedRevision }: Readonly<State>,
  definitions: () => AppliedRow[],
  checksOfTarget: (row: AppliedRow) => number,
) {
  const known = knownTotals.get(applied);
  if (known?.index === appliedRevision) return known;
  const totals = { index: appliedRevision, targetChecks: 0, length: 0 };
  for (const row of definitions()) {
    totals.length += row.source.length;
    if (row.kind === 'targets') totals.targetChecks += checksOfTarget(row);
  }
  knownTotals.set(applied, totals);
  return totals;
}

/** Iterates over all keys in chunks, because an iterator of the B-tree must not be used after a write. */
function* keyRows({ keys }: Readonly<State>): Iterable<KeyRow> {
  for (let from = ''; ;) {
    const last = keys.rows.maxKey();
    if (last === undefined || last < from) return;
    const pairs = keys.rows.getRange(from, last, true, keysPerStep);
    for (const [, row] of pairs) yield row;
    from = `${pairs.at(-1)![0]}\0`;
  }
}

function originOfToken(token: AclToken): string {
  if (token.enrolled !== undefined) return 'the enrolled hosts';
  if (token.login === undefined) return byDescription(token);
  const service = token.serviceIdentities[0]?.name;
  const ofService = service === undefined ? '' : ` for the service ${quoted(service)}`;
  return `the auth method ${quoted(token.login.authMethod)}${ofService}`;
}

function byName({ name }: { readonly name: string }): string {
  return name === '' ? 'those without a name' : `the name ${quoted(namePattern(name))}`;
}

function byDescription({ description }: { readonly description: string }): string {
  return description === ''
    ? 'those without a description'
    : `the description ${quoted(namePattern(description))}`;
}

/**
 * Cuts a name before its first word that contains a digit: `celery-task-meta-4f1c…` becomes
 * `celery-task-meta-*`. Programs number their rows or give them random ids, and those ids may be secrets.
 */
function namePattern(name: string): string {
  const start = name.slice(0, nameLengthMax);
  const at = start.search(/[A-Za-z]*\d/);
  if (at !== -1) return `${start.slice(0, at)}*`;
  return start === name ? name : `${start}*`;
}

/**
 * Returns the first folder of a key, such as `vault/*`. For a key without a folder, returns the start of its
 * name without the last word.
 */
function keyPrefix(key: string): string {
  const start = key.slice(0, nameLengthMax);
  const folderEnd = start.indexOf('/', 1) + 1;
  // Show a folder with up to two digits, such as `k8s/`. A folder with more digits is probably an id.
  if (folderEnd > 0 && !/\d.*\d.*\d/.test(start.slice(0, folderEnd))) return `${start.slice(0, folderEnd)}*`;
  return namePattern(start).replace(/[A-Za-z]*\*?$/, '*');
}

/**
 * Quotes a name for a message. Names come from API clients, so they are shortened and their control
 * characters are escaped.
 */
export function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 2 * nameLengthMax));
}
