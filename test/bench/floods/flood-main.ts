/**
 * The process that floods, so that its work does not delay the measurements. Arguments: the name of the
 * flood, and the hosts as JSON.
 */
import type { Hosts } from './flood.ts';
import { floods } from './floods.ts';

const flood = floods[process.argv[2]!]!;
const hosts = JSON.parse(process.argv[3]!) as Hosts;
await flood.start(hosts[flood.target], hosts);
