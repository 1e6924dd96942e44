import { expect, test } from 'vitest';
import { VirtualClock } from './clock.ts';
import { SimHost } from './host.ts';
import { VirtualNetwork } from './network.ts';
import { SeededRandom } from './random.ts';
import { VirtualTcp } from './tcp.ts';
import { Trace } from './trace.ts';

/**
 * A connection from `a` to `b`. `seen` has the sizes of what arrives at `b`, and `closed` when it ends at
 * `a`.
 */
async function connected() {
  const clock = new VirtualClock();
  const random = new SeededRandom(1);
  const environment = { clock, random, network: new VirtualNetwork(clock, random), trace: new Trace() };
  const tcp = new VirtualTcp(environment);
  const [a, b] = ['a', 'b'].map((site) => {
    const host = new SimHost(environment, { name: site, site });
    return tcp.ofProcess(host, host.boot());
  });
  const seen: (number | string)[] = [];
  const ignored = { onData() {}, onDrain() {}, onClose() {} };
  const address = { host: 'b', port: 1 };
  await b!.listen(address, (far) =>
    far.receive({ ...ignored, onData: ({ length }) => void seen.push(length) }),
  );
  const dial = async () => (await Promise.all([a!.dial(address), clock.settleFor(10)]))[0];
  const stream = await dial();
  stream.receive({ ...ignored, onClose: () => void seen.push('closed') });
  const write = (...sizes: number[]) => {
    for (const size of sizes) stream.write(new Uint8Array(size));
    return clock.settleFor(7_000);
  };
  return { clock, firewall: environment.network.firewall, seen, dial, write };
}

test('a write above the size limit delays all later ones, until the first retransmission after the repair', async () => {
  const { clock, firewall, seen, write } = await connected();
  const repair = firewall.add({ bytesMax: 500 });
  await write(500, 501, 1);
  repair();
  await clock.settleFor(5_000);
  expect(seen).toEqual([500]);
  await clock.settleFor(1_000);
  expect(seen).toEqual([500, 501, 1]);
});

test('without acknowledgements only the first write arrives', async () => {
  const { firewall, seen, write } = await connected();
  firewall.add({ from: ['b'], isOneWay: true });
  await write(1, 2);
  expect(seen).toEqual([1]);
});

test.each([
  ['reject', 'connection refused', []],
  ['prohibit', 'no route to host', []],
  ['reset', 'connection refused', ['closed']],
] as const)(
  '%s: a new connection fails with "%s", an established one sees %j',
  async (action, error, expected) => {
    const { firewall, seen, dial, write } = await connected();
    firewall.add({ action });
    await write(1);
    expect(seen).toEqual(expected);
    await expect(dial()).rejects.toThrow(error);
  },
);
