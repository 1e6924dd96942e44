/**
 * One member of a benchmark's cluster. It runs gossip in a thread like an agent, and nothing else.
 * `gossip-member.ts NAME ADDRESS [JOIN [KEY]]` prints a line for each event, reads `event NAME` from stdin,
 * and ends when stdin closes.
 */
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { startGossip } from '../../../agent/gossip/runtime/gossip-client.ts';
import { localTags } from '../../../agent/gossip/runtime/member-tags.ts';

const [name = '', host = '', first, key] = process.argv.slice(2);
const print = (line: string) => process.stdout.write(`${line}\n`);

const tags = localTags({ nodeId: randomUUID(), datacenter: 'dc1', server: null });
const gossip = await startGossip({
  name,
  bind: { host, port: 8301 },
  tags,
  keys: key === undefined ? [] : [key],
});
gossip.onChange(({ kind, member }) => print(`${kind} ${member.name}`));
gossip.onUserEvent((event) => print(`event ${event.name}`));
if (first !== undefined) await gossip.join([first]);
print('ready');

const payload = Buffer.alloc(64, 'x');
createInterface({ input: process.stdin })
  .on(
    'line',
    (line) => void gossip.fireEvent({ name: line.slice('event '.length), payload, coalesce: false }),
  )
  .on('close', () => process.exit());
