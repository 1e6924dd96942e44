/**
 * Works out what restoring a snapshot into a running cluster would change. The comparison runs the servers'
 * own code on a copy of the current state, so it cannot disagree with the real restore about what is kept.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AclToken } from '../../../proto/schema/acl.ts';
import { partsOf } from '../../../server/leader/applied/notify-plan.ts';
import { Change } from '../../../server/state/fsm/change.ts';
import { joinTokenState } from '../../../server/state/fsm/enrollment/rules.ts';
import { restoreSnapshot } from '../../../server/state/fsm/restore-snapshot.ts';
import { lastEnd } from '../../../server/state/fsm/silences/table.ts';
import type { State } from '../../../server/state/fsm/state.ts';

export interface RestoreChange {
  /**
   * `returns`: only the snapshot has it. `disappears`: the restore deletes it. `changes`: it gets its content
   * from the snapshot.
   */
  readonly Effect: 'returns' | 'disappears' | 'changes';
  readonly Kind: string;
  readonly Name: string;
  readonly Details: string;
}

/** One thing in the state. Things with the same `id` are compared by `content`. */
interface Item {
  readonly id: string;
  readonly name?: string;
  readonly details?: string;
  readonly content?: unknown;
}

const appliedItems = (kind: keyof State['applied']) => (state: State) =>
  [...state.applied[kind].values()].map(({ name, source }) => ({
    id: name,
    // A job that was removed and applied again has a new URL.
    content: [source, kind === 'cron_jobs' && state.cronRuns.get(name)?.secret],
  }));

/**
 * What is compared. Tokens, join tokens and silences that have ended are left out, because they have no
 * effect.
 */
const kinds: Readonly<Record<string, (state: State, wallMs: number) => Item[]>> = {
  token: (state, wallMs) =>
    [...state.acl.tokens.values()]
      .filter(({ expiresWallMs }) => expiresWallMs === null || expiresWallMs > wallMs)
      .map((token) => ({
        id: token.accessorId,
        details: tokenText(state, token),
        content: contentOf(token),
      })),
  policy: ({ acl }) => [...acl.policies.values()].map(named),
  role: ({ acl }) => [...acl.roles.values()].map(named),
  'auth method': ({ acl }) => [...acl.authMethods].map(([id, row]) => ({ id, content: contentOf(row) })),
  'binding rule': ({ acl }) => [...acl.bindingRules].map(([id, row]) => ({ id, content: contentOf(row) })),
  'join token': ({ joinTokens }, wallMs) =>
    [...joinTokens]
      .filter(([, row]) => joinTokenState(row, wallMs) === 'valid')
      .map(([id, { role }]) => ({ id, details: `for the role ${role}` })),
  'cron job': appliedItems('cron_jobs'),
  target: appliedItems('targets'),
  'fleet check': appliedItems('fleet_checks'),
  'notification rule': ({ appliedNotify }) =>
    [...partsOf(JSON.parse(appliedNotify || '{}'))].map(([id, { value }]) => ({ id, content: value })),
  'status page key': ({ appliedStatusPage }) =>
    Object.entries(JSON.parse(appliedStatusPage || '{}')).map(([id, content]) => ({ id, content })),
  'notice for customers': ({ customerNotices }) =>
    [...customerNotices.values()].map(({ id, title }) => ({ id, name: title })),
  silence: ({ silences }, wallMs) =>
    [...silences.values()]
      .filter((silence) => lastEnd(silence) > wallMs)
      .map(({ id, by, reason }) => ({ id, details: `by ${by}: ${reason}` })),
  node: ({ catalog }) =>
    catalog
      .nodes()
      .filter(({ state, appliedAs }) => state !== 'left' && appliedAs === undefined)
      .map(({ name, address }) => ({ id: name, details: address })),
  session: ({ sessions }) => [...sessions.values()].map(({ id, node }) => ({ id, details: `on ${node}` })),
  key: ({ keys }) => [...keys.frozenRows()].map((row) => ({ id: row.key, content: contentOf(row) })),
};

/** Returns the changes, ordered by kind. Neither state may be used afterwards. */
export function changesOfRestore(current: State, saved: State, wallMs: number): RestoreChange[] {
  const itemsOf = () =>
    Object.values(kinds).map((list) => new Map(list(current, wallMs).map((item) => [item.id, item])));
  const before = itemsOf();
  restoreSnapshot(new Change(current, current.index + 1, wallMs), saved);
  const after = itemsOf();
  return Object.keys(kinds).flatMap((Kind, at) => {
    const [old, next] = [before[at]!, after[at]!];
    const row = (Effect: RestoreChange['Effect']) => (item: Item) => ({
      Effect,
      Kind,
      Name: item.name ?? item.id,
      Details: item.details ?? '',
    });
    const differs = ({ id, content }: Item) =>
      old.has(id) && !isDeepStrictEqual(old.get(id)!.content, content);
    return [
      ...[...next.values()].filter(({ id }) => !old.has(id)).map(row('returns')),
      ...[...old.values()].filter(({ id }) => !next.has(id)).map(row('disappears')),
      ...[...next.values()].filter(differs).map(row('changes')),
    ];
  });
}

function named(row: { readonly id: string; readonly name: string }): Item {
  return { id: row.id, name: row.name, content: contentOf(row) };
}

/** Returns a row without the fields that a restore sets anew. */
function contentOf(row: object): unknown {
  return { ...row, createIndex: 0, modifyIndex: 0, expiresClusterMs: 0 };
}

/** Returns the description of a token and its rights, such as `deploy (global-management)`. */
function tokenText({ acl }: State, token: AclToken): string {
  const rights = [
    ...token.policyIds.flatMap((id) => acl.policies.get(id)?.name ?? []),
    ...(token.roleIds ?? []).flatMap((id) => acl.roles.get(id)?.name ?? []),
  ];
  return [token.description, rights.length === 0 ? '' : `(${rights.join(', ')})`].join(' ').trim();
}
