/** What the servers know about maintenance mode. `agent.maintenance` starts and ends it. */
import { z } from 'zod';
import { boundedName } from '../bounded.ts';
import { subjectKind } from './availability.ts';
import { call } from './wire.ts';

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

export const maintenanceRpc = {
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
