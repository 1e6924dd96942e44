/**
 * Encodes and decodes network coordinates, the payload of acks.
 *
 * A member sends its coordinate in each ack to a direct ping. The distance between two coordinates estimates
 * the round-trip time, in seconds.
 */
import { assert } from '../../assert.ts';
import { decodeOrError } from '../decode-error.ts';
import { encodeWithType, float, list, readOrZero, struct, type ValueOf } from '../go-struct.ts';
import { MsgpackReader } from '../msgpack.ts';

export const coordinateDimensions = 8;

const formatVersion = 1;

/**
 * A Vivaldi network coordinate with a height component. All values are in seconds, except `error`, which has
 * no unit.
 */
const coordinate = struct({
  Adjustment: ['adjustment', float],
  Error: ['error', float],
  Height: ['height', float],
  Vec: ['vec', list(float)],
});

export type Coordinate = ValueOf<typeof coordinate>;

export function encodePingPayload(value: Coordinate): Uint8Array {
  assert(isValid(value), 'a coordinate needs 8 dimensions and finite numbers');
  return encodeWithType(formatVersion, coordinate, value);
}

/**
 * Returns the coordinate in the payload of an ack, or undefined if the coordinate is missing or invalid. An
 * ack without a valid coordinate is still a valid reply to the ping.
 */
export function decodePingPayload(payload: Uint8Array | null): Coordinate | undefined {
  if (payload?.[0] !== formatVersion) return undefined;
  const decoded = decodeOrError(() => readOrZero(new MsgpackReader(payload, 1), coordinate));
  return decoded.message !== undefined && isValid(decoded.message) ? decoded.message : undefined;
}

function isValid({ vec, height, adjustment, error }: Coordinate): boolean {
  return vec.length === coordinateDimensions && [...vec, height, adjustment, error].every(Number.isFinite);
}
