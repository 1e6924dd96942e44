/**
 * How alive, suspect and dead messages change the state of a member. The rules are SWIM's (section 4.2): a
 * message wins with a higher incarnation, which only the member itself can raise. At the same incarnation
 * suspect wins over alive, and dead over both. So a member refutes a suspicion with a higher incarnation.
 *
 *            alive ──suspect──▶ suspect ──timeout──▶ dead ──30 s──▶ removed
 *              ▲                   │                   │
 *              └──── higher incarnation ───────────────┘            left: a dead message from the member itself
 */

export type NodeState = 'unknown' | 'alive' | 'suspect' | 'dead' | 'left';
/** The type of a message about a member. `left` is a dead message that the member sent about itself. */
export type UpdateType = 'alive' | 'suspect' | 'dead' | 'left';
/** The incarnation in the message, compared to the one in the table. */
export type Age = 'older' | 'same' | 'newer';

/**
 * What to do with a message about another member. `confirm` means that the member is already suspect, and
 * that the sender suspects it too.
 */
export type MergeAction = 'ignore' | 'apply' | 'confirm';
/**
 * What to do with a message about this node. `compare` means: refute the message unless it matches this
 * node's own announcement.
 */
export type LocalMergeAction = 'ignore' | 'apply' | 'compare' | 'refute';

type MergeTable<S extends string, A> = {
  readonly [state in S]: { readonly [type in UpdateType]: { readonly [age in Age]: A } };
};

const ignore = { older: 'ignore', same: 'ignore', newer: 'ignore' } as const;
const applyNewer = { older: 'ignore', same: 'ignore', newer: 'apply' } as const;
const apply = { older: 'ignore', same: 'apply', newer: 'apply' } as const;
const confirm = { older: 'ignore', same: 'confirm', newer: 'confirm' } as const;
const refute = { older: 'ignore', same: 'refute', newer: 'refute' } as const;

/**
 * Table of what to do with a message about another member. It is indexed by the member's current state, the
 * message type, and whether the message's incarnation is older than, the same as or newer than the known
 * incarnation.
 */
export const mergeRules: MergeTable<NodeState, MergeAction> = {
  unknown: { alive: applyNewer, suspect: ignore, dead: ignore, left: ignore },
  alive: { alive: applyNewer, suspect: apply, dead: apply, left: apply },
  suspect: { alive: applyNewer, suspect: confirm, dead: apply, left: apply },
  dead: { alive: applyNewer, suspect: ignore, dead: ignore, left: ignore },
  left: { alive: applyNewer, suspect: ignore, dead: ignore, left: ignore },
};

export type LocalNodeStatus = 'present' | 'leaving' | 'left';

/**
 * Table of what to do with a message about this node. It is indexed by this node's status, the message type,
 * and whether the message's incarnation is older than, the same as or newer than this node's. A leaving node
 * must not refute its own dead message.
 */
export const localMergeRules: MergeTable<LocalNodeStatus, LocalMergeAction> = {
  present: {
    alive: { older: 'ignore', same: 'compare', newer: 'refute' },
    suspect: refute,
    dead: refute,
    left: refute,
  },
  leaving: { alive: ignore, suspect: refute, dead: apply, left: apply },
  left: { alive: ignore, suspect: ignore, dead: ignore, left: ignore },
};

export function ageOf(incarnation: number, known: number): Age {
  if (incarnation === known) return 'same';
  return incarnation < known ? 'older' : 'newer';
}
