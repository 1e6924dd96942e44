/** `performance`: the timing of Raft. */
import { block, setting } from '../setting.ts';
import { integer } from './value-types.ts';

export const raftSettings = block('performance', 'The timing of Raft on the servers.', {
  raftMultiplier: setting({
    key: 'performance.raft_multiplier',
    description:
      'Factor from 1 to 10 by which the timeouts of Raft are multiplied. With 1, a follower starts an election after 1 to 2 seconds without a heartbeat, and with 5 after 5 to 10 seconds. A large cluster waits 1 second longer for each 5,000 nodes, and at most 4 seconds longer.',
    schema: integer(1, 10),
    // Consul's default is 5, for small machines; it recommends 1 for production.
    default: 1,
    reload: 'restart',
  }),
});
