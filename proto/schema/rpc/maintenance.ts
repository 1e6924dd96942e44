/** What the servers know about maintenance mode. `agent.maintenance` starts and ends it. */
import * as z from 'zod';
import { boundedName } from '../bounded.ts';
import { maintenanceDuration } from './agents.ts';
import { subjectKind } from './availability.ts';
import { call, type Nothing, noParams } from './wire.ts';

const name = z.string().max(1_024);
/** The entries of a status page. With `showsTitle`, the title of a node replaces the published `name`. */
const entries = z
  .array(z.object({ kind: subjectKind, subject: name, name, showsTitle: z.literal(true).optional() }))
  .max(10_000);

/** The running or next time of a maintenance that is announced. Times are Unix milliseconds. */
export interface Announcement {
  /** Differs for each time of a repeated maintenance. */
  readonly id: string;
  readonly text: string;
  readonly fromWallMs: number;
  readonly untilWallMs: number;
  readonly updatedWallMs: number;
  /** The published names of the affected entries. */
  readonly names: readonly string[];
}

/** The hosts that have this service (with '', none), or this key and value in `node_meta`. */
export const turnGroup = z.object({
  service: z.string().optional(),
  meta: z.tuple([z.string(), z.string()]).readonly().optional(),
  /** With `meta` or no service: the site of a remote host, which chooses its own metadata. */
  site: z.string().optional(),
});
export type TurnGroup = z.infer<typeof turnGroup>;

/** `id` identifies the work. `onePer` is a key of `node_meta`, or ''. */
export const turnRequest = z.object({
  node: boundedName,
  id: z.int(),
  durationMs: maintenanceDuration,
  onePer: boundedName,
});

export const maintenanceRpc = {
  /**
   * Gives the host its turn for `durationMs`, unless it must wait. Then `waitsFor` says for whom, as in
   * `w1 is down (service shop)`, and the host asks again after `retryMs`. `isAlone` says that its groups have
   * no other host.
   */
  'maintenance.beginTurn': call(turnRequest).returns<{
    waitsFor: string;
    retryMs: number;
    isAlone: boolean;
  }>(),
  /** Ends the turn with this id, or the wait for it. */
  'maintenance.endTurn': call(turnRequest.pick({ node: true, id: true })).returns<Nothing>(),
  /** Lists the readable hosts that have a turn, which ends at `untilWallMs` at the latest, or wait for one. */
  'maintenance.turns': call(noParams).returns<{
    rows: ReadonlyArray<{ node: string; untilWallMs: number | null; waitsFor: string }>;
  }>(),
  /** Returns the published names of the readable entries that maintenance of this node would affect. */
  'maintenance.affected': call(z.object({ node: boundedName, entries })).returns<{
    names: readonly string[];
  }>(),
  /** Returns the announcements that affect any of the readable entries. `withPast` adds the last time of each that has ended within a week. */
  'maintenance.announced': call(z.object({ entries, withPast: z.boolean().optional() })).returns<{
    announcements: readonly Announcement[];
    /** With `withPast`: the ids of the planned maintenance that is not announced for these entries. */
    unlisted?: readonly string[];
  }>(),
  /**
   * Lists the maintenance of a node and of its readable services, also while the node is shut down. `service`
   * is '' for the node.
   */
  'maintenance.list': call(z.object({ node: boundedName })).returns<{
    rows: ReadonlyArray<{ service: string; reason: string; untilWallMs: number | null; isPlanned?: boolean }>;
  }>(),
  /**
   * Tells the agent of a node how much is left of each time limit that the servers know. `leftMs` is 0 if the
   * time is over.
   */
  'maintenance.timeLeft': call(z.object({ node: boundedName })).returns<{
    limits: ReadonlyArray<{ check: string; id: number; leftMs: number }>;
  }>(),
};
