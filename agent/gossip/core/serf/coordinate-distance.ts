/**
 * Computes the distance between two network coordinates. This is separate from `coordinates.ts`, so that the
 * HTTP API can use it without loading the gossip core.
 */
import type { Coordinate } from '../../../../proto/gossip/serf/coordinate.ts';

export function distanceWithoutAdjustment(a: Coordinate, b: Coordinate): number {
  const difference = a.vec.map((value, index) => value - b.vec[index]!);
  return Math.hypot(...difference) + a.height + b.height;
}

/** Estimated round-trip time between two coordinates, in seconds. */
export function estimate(a: Coordinate, b: Coordinate): number {
  const distance = distanceWithoutAdjustment(a, b);
  const adjusted = distance + a.adjustment + b.adjustment;
  return adjusted > 0 ? adjusted : distance;
}
