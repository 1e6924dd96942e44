/** Starts a relay for each pair of endpoints in the JSON argument, in order. */
import { relay } from './relay.ts';

for (const [from, to] of JSON.parse(process.argv[2]!)) await relay(from, to);
