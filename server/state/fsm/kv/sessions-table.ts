/**
 * The state machine's table for sessions, lock delays, and the agent restarts that sessions are waiting for.
 * The rules are in `server/state/fsm/kv/sessions.ts`.
 */
import * as z from 'zod';
import { sessionRow } from '../../../../proto/schema/rpc/sessions.ts';
import { defineTable } from '../table.ts';
import {
  addSession,
  applyCreate,
  applyDestroy,
  applyExpire,
  checkSessionsOf,
  createBody,
  createRefusal,
  destroyBody,
  endSession,
  expireBody,
  onSessionEvent,
  type SessionChange,
  startLockDelay,
} from './sessions.ts';
import { restart, type SessionsState, wait } from './state.ts';

export const sessionsTable = defineTable({
  name: 'sessions',
  empty: (): SessionsState => ({
    sessions: new Map(),
    sessionsOfNode: new Map(),
    lockDelays: new Map(),
    restarts: new Map(),
  }),
  records: {
    session: { schema: sessionRow, save: ({ sessions }) => sessions.values(), load: addSession },
    lockDelay: {
      schema: z.tuple([z.string(), wait]),
      save: ({ lockDelays }) => lockDelays,
      load: ({ lockDelays }, row) => lockDelays.set(...row),
      isRestored: false,
    },
    restart: {
      schema: z.tuple([z.string(), restart]),
      save: ({ restarts }) => restarts,
      load: ({ restarts }, row) => restarts.set(...row),
      isRestored: false,
    },
  },
  /**
   * Restores the snapshot's sessions and ends all newer sessions, as Consul does. This runs before the keys
   * are replaced, so that every lock that is lost gets its lock delay. A restored session whose node or check
   * has failed in the meantime is ended in `onCatalogChange`.
   */
  restore(change: SessionChange, saved) {
    const { state, index } = change;
    for (const session of [...state.sessions.values()]) {
      for (const { key } of state.keys.heldBy(session.id)) {
        if (saved.keys.rows.get(key)?.session !== session.id) startLockDelay(change, key, session);
      }
      if (!saved.sessions.has(session.id))
        endSession(change, session, { cause: 'operator', text: 'a snapshot was restored' });
    }
    for (const session of saved.sessions.values()) addSession(state, { ...session, createIndex: index });
  },
  commands: {
    'session.create': { schema: createBody, refusal: createRefusal, apply: applyCreate },
    'session.destroy': { schema: destroyBody, apply: applyDestroy },
    'session.expire': { schema: expireBody, apply: applyExpire },
  },
  onEvent(change: SessionChange, event) {
    onSessionEvent(change, event);
    // Report no change, because `endSession` marks the table as changed itself.
    return false;
  },
  onCatalogChange(change: SessionChange, { nodes }) {
    const { sessionsOfNode } = change.state;
    for (const node of change.restored === null ? nodes : [...sessionsOfNode.keys()].sort()) {
      if (sessionsOfNode.has(node)) checkSessionsOf(change, node);
    }
  },
});
