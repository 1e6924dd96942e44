/**
 * Translates between today's Raft commands and those of level 7 and below, which a cluster with servers of 1.6
 * reads and writes. Each of those has a version that is always 1, and some have a twin for each later field.
 */

import { withoutDefinitions } from '../../../proto/acl/event-access.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';

/** A command as it is in the Raft log. `catalog.register` is a list. */
export type StoredBody = Named | readonly unknown[];

interface Named {
  readonly kind: string;
  readonly v?: 1;
}

/** Today's command for each twin. They all had the same effect. */
const todaysKinds = new Map([
  ['customerNotice.edit', 'customerNotice.put'],
  ['enrollment.enrollRemote', 'enrollment.enroll'],
  ['fleet.apply', 'definitions.store'],
  ['fleet.publish', 'definitions.store'],
  ['fleet.put', 'definitions.store'],
  ['fleet.receivers', 'definitions.store'],
  ['joinToken.createLimited', 'joinToken.create'],
  ['joinToken.createRemote', 'joinToken.create'],
  ['targets.status', 'targets.results'],
]);

const isList = (body: StoredBody): body is readonly unknown[] => Array.isArray(body);

/** Returns a command of any level in today's form. */
export function todaysBody(stored: StoredBody): StoredBody {
  if (isList(stored)) return stored[0] === 1 ? stored.slice(1) : stored;
  if (stored.v === undefined) return stored;
  const { kind, v: _, ...fields } = stored;
  return { kind: todaysKinds.get(kind) ?? kind, ...fields };
}

/** Returns today's command in the form that all servers of a cluster at this level can read. */
export function bodyAtLevel(level: number, body: StoredBody): StoredBody {
  if (level >= 8) return body;
  if (isList(body)) return [1, ...body];
  const { kind: _, ...fields } = body as Named & { event?: HealthEvent };
  // A server of 1.6 would show the values of definitions to every viewer.
  if (body.kind === 'definitions.store' || body.kind === 'fleet.edit')
    fields.event &&= withoutDefinitions(fields.event);
  return { kind: twinOf(body), v: 1, ...fields };
}

/** Chooses the twin that has all fields of this command. */
function twinOf(body: Named & { content?: unknown; host?: { role: string } }): string {
  switch (body.kind) {
    case 'customerNotice.put':
      return body.content === null ? 'customerNotice.edit' : body.kind;
    case 'definitions.store':
      return 'statusKeys' in body ? 'fleet.publish' : 'author' in body ? 'fleet.receivers' : 'fleet.put';
    case 'enrollment.enroll':
      return body.host?.role === 'remote' ? 'enrollment.enrollRemote' : body.kind;
    case 'joinToken.create':
      return 'joinToken.createLimited';
    default:
      return body.kind;
  }
}

const commandKeys = new Map([
  ['acl.write', 'command'],
  ['catalog.write', 'body'],
]);

/**
 * Returns the parameters of an RPC call so that a server of 1.6 accepts them: two methods carry a command, whose
 * version it demands. Later servers ignore that key.
 */
export function paramsForAnyServer<Params>(method: string, params: Params): Params {
  const key = commandKeys.get(method) as keyof Params | undefined;
  return key === undefined ? params : { ...params, [key]: { ...params[key], v: 1 } };
}
