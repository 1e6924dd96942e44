import { expect, test } from 'vitest';
import { gossipProfiles } from '../../../../agent/gossip/core/config.ts';
import type { GossipEvent } from '../../../../agent/gossip/core/gossip-event.ts';
import { Keyring } from '../../../../agent/gossip/core/keyring.ts';
import { makeCore } from '../../../../agent/gossip/core/wiring.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { setup } from './harness.ts';

test('a stall of the process is counted and reported, and lowers the local health', () => {
  const virtualClock = new VirtualClock();
  const process = new VirtualProcess(virtualClock);
  const events: GossipEvent[] = [];
  const core = makeCore(
    {
      name: 'me',
      advertise: { host: '10.0.0.1', port: 8301 },
      tags: {},
      config: gossipProfiles.lan,
      label: '',
      keyring: new Keyring([]),
      clock: process,
      random: new SeededRandom(1),
      send: () => {},
      streams: { exchange: () => {} },
      onEvent: (event) => events.push(event),
    },
    () => {},
  );
  core.timers.after(100, () => {});
  process.pause();
  virtualClock.runFor(1_200);
  process.resume();
  virtualClock.runFor(1);
  expect(events).toEqual([{ kind: 'stall', stallMs: 1_100 }]);
  expect(core.counters.get('stalls')).toBe(1);
  expect(core.awareness.score).toBe(3);
});

test('a key that is added to the keyring decrypts the next packet', () => {
  const { keyring, core } = setup({ keys: [new Uint8Array(16).fill(1)], label: 'blue' });
  keyring.add(new Uint8Array(16).fill(2));
  expect(core.decryptOptions().keys).toHaveLength(2);
  expect(Buffer.from(core.decryptOptions().label).toString()).toBe('blue');
});
