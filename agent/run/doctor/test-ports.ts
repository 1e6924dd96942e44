/** The server's side of the RPC method `node.testPorts`. The tested host's side is in `reachability.ts`. */
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import { labelOf } from '../../../proto/gossip/label.ts';
import type { OpenPorts, PortTarget } from '../../../proto/schema/rpc/liveness.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { connectTcp, pingTcp, pingUdp } from './ping.ts';

/** Maximum number of concurrent tests. Each test holds up to three sockets for up to 3 s. */
const testsMax = 64;
let runningTests = 0;

/**
 * Tests a host's ports by pinging it from new sockets. Pinging from the server's gossip sockets could succeed
 * wrongly: the host has sent packets to those sockets, and a stateful firewall lets replies in for a while.
 * Rejects with BUSY if too many tests are running, or if this server cannot open a socket.
 */
export async function testPorts(
  { name, host, gossipPort, rpcPort }: PortTarget,
  { gossipLabel, bind }: Pick<AgentConfig, 'gossipLabel' | 'bind'>,
  keys: readonly Uint8Array[],
): Promise<OpenPorts> {
  if (runningTests >= testsMax)
    throw new ExpectedError(
      'BUSY',
      'this server is already testing the ports of too many hosts: try again later',
    );
  runningTests += 1;
  try {
    const options = { keys, label: labelOf(gossipLabel), localHost: bind.host, name };
    const [tcp, gossipUdp, rpc] = await Promise.all([
      pingTcp({ host, port: gossipPort }, options),
      pingUdp({ host, port: gossipPort }, options),
      rpcPort === null ? 'ok' : connectTcp({ host, port: rpcPort }),
    ]);
    return { gossipTcp: tcp === 'ok', gossipUdp, rpc: rpc === 'ok' };
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new ExpectedError('BUSY', `this server cannot open a socket for the test: ${messageOf(error)}`);
  } finally {
    runningTests -= 1;
  }
}
