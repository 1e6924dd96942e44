/** What the servers know about maintenance mode. `agent.maintenance` starts and ends it. */
import { z } from 'zod';
import { boundedName } from '../bounded.ts';
import { call } from './wire.ts';

export const maintenanceRpc = {
  /**
   * Lists the maintenance of a node and of its readable services, also while the node is shut down. `service`
   * is '' for the node.
   */
  'maintenance.list': call(z.object({ node: boundedName })).returns<{
    rows: ReadonlyArray<{ service: string; reason: string; untilWallMs: number | null }>;
  }>(),
  /**
   * Tells the agent of a node how much is left of each time limit that the servers know. `leftMs` is 0 if the
   * time is over.
   */
  'maintenance.timeLeft': call(z.object({ node: boundedName })).returns<{
    limits: ReadonlyArray<{ check: string; id: number; leftMs: number }>;
  }>(),
};
