/**
 * Prints the table "Gossip and detection times" of docs/reference/sizing.md. The simulator runs in virtual time,
 * so the figures depend only on the seed, and not on the machine.
 *
 *     node test/bench/gossip/sizes.ts [seed = 11]
 */
import { sizingRow } from '../../sim/gossip/sizing.ts';

for (const members of [20, 100, 1_000, 5_000]) console.log(sizingRow(process.argv[2] ?? '11', members));
