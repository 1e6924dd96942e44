/**
 * `/v1/status/gossip`: the gossip members as this agent sees them, including suspects and estimated
 * round-trip times. The response lists at most 200 members: suspect and failed members first, then the
 * slowest.
 */

import type { Access } from '../../../../proto/acl/access.ts';
import type { Coordinate } from '../../../../proto/gossip/serf/coordinate.ts';
import { startRead } from '../../../../proto/runtime/slices/scheduler.ts';
import { estimate } from '../../../gossip/core/serf/coordinate-distance.ts';
import { requireGossip } from '../require-gossip.ts';
import { json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { GossipStatus } from './gossip-status-schemas.ts';

const membersMax = 200;

export const gossipStatusRoutes = defineRoutes(() => import('./gossip-status-schemas.ts'), {
  'GET /v1/status/gossip': {
    summary:
      'Lists up to 200 gossip members as this agent sees them. Members that do not respond come first, followed by the slowest members.',
    access: { filtered: ['node:read'] },
    answer: 'gossipStatus',
    handler: async ({ access }, context) => {
      const { clock } = context;
      const { membership } = requireGossip(context);
      const [coordinates, stats] = await Promise.all([membership.coordinates(), membership.stats()]);
      return json(
        await startRead(clock, () => gossipStatus(access, context, coordinates, stats.health_score ?? 0)),
      );
    },
  },
});

function gossipStatus(
  access: Access,
  context: RouteContext,
  coordinates: ReadonlyMap<string, Coordinate>,
  healthScore: number,
): GossipStatus {
  const { facts } = context;
  const { membership } = requireGossip(context);
  const own = coordinates.get(facts.node);
  const readable = membership.members().filter(({ name }) => access.allows('node:read', name));
  const members = readable.map(({ name, state, sinceWallMs }) => {
    const coordinate = coordinates.get(name);
    const isKnown = own !== undefined && coordinate !== undefined && name !== facts.node;
    return { name, state, sinceWallMs, rttMs: isKnown ? estimate(own, coordinate) * 1_000 : null };
  });
  const counts: Record<string, number> = {};
  for (const { state } of members) counts[state] = (counts[state] ?? 0) + 1;
  const isBad = ({ state }: (typeof members)[number]) => Number(state === 'suspect' || state === 'failed');
  const sorted = members.sort((a, b) => isBad(b) - isBad(a) || (b.rttMs ?? 0) - (a.rttMs ?? 0));
  return {
    Agent: access.allows('node:read', facts.node) ? facts.node : '',
    Counts: counts,
    /**
     * memberlist's health score of this agent. 0 is healthy. With a higher score, the agent waits longer
     * before it suspects other members.
     */
    HealthScore: healthScore,
    Members: sorted.slice(0, membersMax).map(({ name, state, sinceWallMs, rttMs }) => ({
      Name: name,
      State: state,
      Since: new Date(sinceWallMs).toISOString(),
      /**
       * Round-trip time, estimated from network coordinates. Null for members that this agent has not probed
       * yet.
       */
      RttMs: rttMs === null ? null : Number(rttMs.toFixed(2)),
    })),
  };
}
