import { expect, test } from 'vitest';
import { estimate } from '../../../../../agent/gossip/core/serf/coordinate-distance.ts';
import { Coordinates } from '../../../../../agent/gossip/core/serf/coordinates.ts';
import { decodePingPayload, encodePingPayload } from '../../../../../proto/gossip/serf/coordinate.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';

const make = (seed: string | number) => new Coordinates(new SeededRandom(seed));

test('a new coordinate is at the origin', () => {
  expect(decodePingPayload(make(1).payload())).toEqual({
    vec: [0, 0, 0, 0, 0, 0, 0, 0],
    height: 1e-5,
    adjustment: 0,
    error: 1.5,
  });
});

test('coordinates of three sites converge to the measured round-trip times', () => {
  const delaysMs = [0, 20, 50];
  const nodes = Array.from({ length: 12 }, (_, index) => ({
    at: delaysMs[index % 3]!,
    coordinates: make(index),
  }));
  const random = new SeededRandom('pings');
  const rttMs = (a: { at: number }, b: { at: number }) => 1 + Math.abs(a.at - b.at);
  for (let round = 0; round < 2_000; round++) {
    const [one, other] = random.shuffle(nodes);
    const number = nodes.indexOf(other!);
    one!.coordinates.update(number, rttMs(one!, other!), other!.coordinates.payload());
  }
  for (const one of nodes) {
    for (const other of nodes) {
      if (one === other) continue;
      const estimatedMs = 1_000 * estimate(one.coordinates.own, other.coordinates.own);
      expect(Math.abs(estimatedMs - rttMs(one, other))).toBeLessThan(8);
    }
  }
});

test('a single slow ack hardly changes the coordinate', () => {
  const steady = make('a');
  const shaken = make('a');
  const other = make('b').payload();
  for (let i = 0; i < 5; i++) for (const each of [steady, shaken]) each.update(1, 10, other);
  steady.update(1, 10, other);
  shaken.update(1, 9_000, other);
  expect(shaken.own).toEqual(steady.own);
});

test('invalid payloads and round-trip times do not change the coordinate', () => {
  const coordinates = make(1);
  const before = coordinates.own;
  coordinates.update(1, 10, null);
  coordinates.update(1, 10, Uint8Array.of(1, 2, 3));
  coordinates.update(1, -1, make(2).payload());
  coordinates.update(1, 11_000, make(2).payload());
  coordinates.update(1, Number.NaN, make(2).payload());
  expect(coordinates.own).toBe(before);
});

test('an extreme coordinate resets ours to the origin', () => {
  const coordinates = make(1);
  const far = encodePingPayload({ vec: new Array(8).fill(1e308), height: 1e308, adjustment: 0, error: 1 });
  for (let i = 0; i < 10; i++) coordinates.update(1, 10, far);
  expect([...coordinates.own.vec, coordinates.own.height].every(Number.isFinite)).toBe(true);
});

test('samples of a removed member are not used for its successor', () => {
  const one = make('a');
  const fresh = make('a');
  const other = make('b').payload();
  one.update(5, 9_000, encodePingPayload({ ...fresh.own, error: 0 }));
  const before = one.own;
  one.remove(5);
  one.remove(500);
  one.update(5, 10, other);
  // The median of one sample is that sample. With the old sample it would be nine seconds.
  expect(one.own).not.toEqual(before);
  expect(estimate(one.own, decodePingPayload(other)!)).toBeLessThan(9);
});
