/**
 * Random and mutated DNS packets. Each one gets a valid response or none, and no error is a bug of the agent.
 *
 * `ROLLCALL_FUZZ=1000000` sets the number of inputs, `ROLLCALL_FUZZ_SEED` repeats a run.
 */
import { expect, test } from 'vitest';
import { DnsHarness, encodeQuery, readResponse } from '../agent/api/dns/dns-harness.ts';
import { SeededRandom } from '../sim/machine/random.ts';

const inputs = Number(process.env.ROLLCALL_FUZZ ?? 5_000);
const seed = Number(process.env.ROLLCALL_FUZZ_SEED ?? Date.now() % 1_000_000);

test(`invalid queries never cause an error or an invalid response (seed ${seed})`, async () => {
  const random = new SeededRandom(seed);
  const dns = await DnsHarness.create();
  dns.instances('web', 30);
  const names = [
    'web.service.consul',
    '_web._tcp.service.dc1.consul',
    'web-1.node.consul',
    '1.0.0.10.in-addr.arpa',
    'consul',
  ];
  const types = ['A', 'AAAA', 'SRV', 'ANY', 'TXT', 'PTR', 'SOA', 'NS', 'MX'];
  let answered = 0;
  for (let i = 0; i < inputs; i++) {
    const edns = random.chance(0.5) ? random.int(0, 65_536) : undefined;
    const packet = random.chance(0.1)
      ? random.bytes(random.int(0, 600))
      : encodeQuery(random.pick(names), random.pick(types), edns);
    for (let changes = random.int(0, 4); changes > 0 && packet.length > 0; changes--)
      packet[random.int(0, packet.length)] = random.int(0, 256);
    const response = await dns.responder.answer(packet, random.pick(['udp', 'tcp']));
    if (response === null) continue;
    answered++;
    expect([response[0], response[1]]).toEqual([packet[0], packet[1]]);
    readResponse(response);
  }
  expect(answered).toBeGreaterThan(inputs / 2);
  expect(dns.bugs).toEqual([]);
});
