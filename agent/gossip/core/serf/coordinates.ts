/**
 * Network coordinates (Vivaldi, Dabek et al. 2004, with Serf's height and adjustment). The distance of two
 * coordinates estimates the round-trip time between their members. Each direct ack carries the coordinate of
 * its sender; the measured round-trip time then corrects our own coordinate. Coordinates are in seconds.
 */
import {
  type Coordinate,
  coordinateDimensions,
  decodePingPayload,
  encodePingPayload,
} from '../../../../proto/gossip/serf/coordinate.ts';
import type { Random } from '../../../../proto/runtime/host.ts';
import { growArray, growCapacity } from '../members/growable-array.ts';
import { distanceWithoutAdjustment, estimate } from './coordinate-distance.ts';

const valuesPerCoordinate = coordinateDimensions + 3;
const errorMax = 1.5;
/** How strongly one measurement changes the error estimate (`errorShare`) and the position (`moveShare`). */
const errorShare = 0.25;
const moveShare = 0.25;
const heightMin = 1e-5;
const adjustmentSamplesMax = 20;
/**
 * Strength of Vivaldi's gravity, which pulls every coordinate toward the origin so that the coordinates do
 * not drift away together. At this distance from the origin, in seconds, each update pulls a coordinate back
 * by one second.
 */
const gravityDistance = 150;
const tiny = 1e-6;
const rttMaxSeconds = 10;
/**
 * Number of round-trip times that are kept per member. Their median is used, so that a single slow ack has no
 * effect.
 */
const samplesPerMember = 3;

const origin: Coordinate = {
  vec: new Array<number>(coordinateDimensions).fill(0),
  height: heightMin,
  adjustment: 0,
  error: errorMax,
};

export class Coordinates {
  readonly #random: Random;
  #own: Coordinate = origin;
  #payload: Uint8Array | null = null;
  /**
   * The last three round-trip times to each member, in seconds. `#filled[number] % 3` tells which of a
   * member's three slots is overwritten next.
   */
  #samples = new Float32Array(0);
  #filled = new Uint8Array(0);
  readonly #adjustments = new Float64Array(adjustmentSamplesMax);
  #adjustmentIndex = 0;

  /**
   * The latest coordinate of each member, indexed by member number: the vector, then error, adjustment and
   * height. A typed array saves memory in large clusters.
   */
  #others = new Float64Array(0);

  constructor(random: Random) {
    this.#random = random;
  }

  get own(): Coordinate {
    return this.#own;
  }

  /** Returns a member's coordinate, or undefined if the member has not sent one in an ack yet. */
  of(number: number): Coordinate | undefined {
    if (!this.#filled[number]) return undefined;
    const start = number * valuesPerCoordinate;
    const values = this.#others.subarray(start, start + valuesPerCoordinate);
    const [error, adjustment, height] = values.subarray(coordinateDimensions) as unknown as [
      number,
      number,
      number,
    ];
    return { vec: [...values.subarray(0, coordinateDimensions)], error, adjustment, height };
  }

  /** Returns this node's coordinate, encoded as the payload for its acks. */
  payload(): Uint8Array {
    this.#payload ??= encodePingPayload(this.#own);
    return this.#payload;
  }

  /**
   * Updates this node's coordinate with a measured round-trip time. `payload` comes from the member's ack. If
   * it holds no valid coordinate, nothing changes.
   */
  update(number: number, rttMs: number, payload: Uint8Array | null): void {
    const other = decodePingPayload(payload);
    const rtt = rttMs / 1_000;
    if (other === undefined || !(rtt >= 0 && rtt <= rttMaxSeconds)) return;
    this.#move(other, this.#median(number, rtt));
    this.#others.set(
      [...other.vec, other.error, other.adjustment, other.height],
      number * valuesPerCoordinate,
    );
    this.#payload = null;
  }

  /**
   * Forgets the coordinate of a removed member, because a new member may get the same array index (`number`).
   */
  remove(number: number): void {
    if (number < this.#filled.length) this.#filled[number] = 0;
  }

  #move(other: Coordinate, measured: number): void {
    const rtt = Math.max(measured, tiny);
    const distance = estimate(this.#own, other);
    const wrong = Math.abs(distance - rtt) / rtt;
    const weight = this.#own.error / Math.max(this.#own.error + other.error, tiny);
    const error = Math.min(
      errorMax,
      errorShare * weight * wrong + this.#own.error * (1 - errorShare * weight),
    );
    let next = this.#push({ ...this.#own, error }, moveShare * weight * (rtt - distance), other);
    next = { ...next, adjustment: this.#adjust(rtt - distanceWithoutAdjustment(next, other)) };
    next = this.#push(next, -((estimate(origin, next) / gravityDistance) ** 2), origin);
    this.#own = isSane(next) ? next : origin;
  }

  #adjust(sample: number): number {
    this.#adjustments[this.#adjustmentIndex] = sample;
    this.#adjustmentIndex = (this.#adjustmentIndex + 1) % adjustmentSamplesMax;
    return this.#adjustments.reduce((sum, each) => sum + each, 0) / (2 * adjustmentSamplesMax);
  }

  /** Moves `point` away from `other` by `force`, or towards `other` if the force is negative. */
  #push(point: Coordinate, force: number, other: Coordinate): Coordinate {
    const difference = point.vec.map((value, index) => value - other.vec[index]!);
    const length = Math.hypot(...difference);
    if (length <= tiny) {
      // If the two coordinates are identical, there is no direction between them, so move in a random
      // direction.
      const random = point.vec.map(() => this.#random.unit() - 0.5);
      const scale = force / Math.max(Math.hypot(...random), tiny);
      return { ...point, vec: point.vec.map((value, index) => value + random[index]! * scale) };
    }
    return {
      ...point,
      vec: point.vec.map((value, index) => value + (difference[index]! / length) * force),
      height: Math.max(heightMin, point.height + ((point.height + other.height) * force) / length),
    };
  }

  #median(number: number, rtt: number): number {
    if (number >= this.#filled.length) this.#grow(number);
    const filled = this.#filled[number]!;
    const start = number * samplesPerMember;
    this.#samples[start + (filled % samplesPerMember)] = rtt;
    // `#filled` counts a member's samples. After the first three, it cycles through 3, 4 and 5, so that it
    // never overflows.
    this.#filled[number] = filled + 1 < 2 * samplesPerMember ? filled + 1 : samplesPerMember;
    const known = Math.min(filled + 1, samplesPerMember);
    const sorted = [...this.#samples.subarray(start, start + known)].sort((a, b) => a - b);
    return sorted[Math.floor(known / 2)]!;
  }

  #grow(number: number): void {
    const length = growCapacity(number);
    this.#samples = growArray(this.#samples, new Float32Array(length * samplesPerMember));
    this.#filled = growArray(this.#filled, new Uint8Array(length));
    this.#others = growArray(this.#others, new Float64Array(length * valuesPerCoordinate));
  }
}

function isSane({ vec, height, adjustment, error }: Coordinate): boolean {
  return [...vec, height, adjustment, error].every(Number.isFinite);
}
