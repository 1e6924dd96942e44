/**
 * Converts Raft commands from and to the form of earlier levels. Each command of level 7 and below, which old logs
 * hold, has a version that is always 1, and some have a twin for each later field.
 */
import { withoutCauses } from './level-9-causes.ts';
import { asFormerSave, asTodaysStore, type FormerSave, type PackedStore } from './level-9-notify-format.ts';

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
  if (stored.kind === 'notify.save') return asTodaysStore(stored as FormerSave);
  if (stored.v === undefined) return stored;
  const { kind, v: _, ...fields } = stored;
  return { kind: todaysKinds.get(kind) ?? kind, ...fields };
}

/**
 * Returns a command as a cluster of this level stores it. At level 8, results lose their cause, and the
 * notifier writes `notify.save`. Below that, the version is added to the few commands that a server writes
 * before it has migrated old data, such as `indexes.skip`. If that server then finds a server of the old release in
 * its cluster and stops, its operator installs the old release again, which must still be able to read the log.
 */
export function bodyAtLevel(level: number, given: StoredBody): StoredBody {
  if (level >= 9 || isList(given)) return given;
  const body = given.kind === 'notify.store' ? asFormerSave(given as PackedStore) : given;
  if (level === 8) return withoutCauses(body);
  const { kind, ...fields } = body;
  return { kind, v: 1, ...fields };
}
