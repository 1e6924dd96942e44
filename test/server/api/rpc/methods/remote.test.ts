import { expect, test } from 'vitest';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { makeHandlers } from '../../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../../server/api/rpc/methods/context.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';

const client: RpcPeer = { kind: 'agent', node: 'till', nodeId: 'id-till', clusterId: '' };
const remote: RpcPeer = { ...client, isRemote: true };
const withAcls = { follow: () => () => ({ allows: () => false }) };

test.each<[string, RpcPeer, unknown, object | null, boolean]>([
  ['a valid ping', remote, { urls: 1 }, withAcls, true],
  ['a ping on the RPC port', client, { urls: 1 }, withAcls, false],
  ['a ping without access control', remote, { urls: 1 }, null, false],
  ['a ping with a fraction', remote, { urls: 0.5 }, withAcls, false],
  ['a ping without parameters', remote, null, withAcls, false],
])(
  '%s is answered at once only as its method would answer it',
  async (_, peer, params, tokens, isAnswered) => {
    const handlers = makeHandlers({
      clock: new VirtualClock(),
      tokens,
      remoteUrls: { current: () => ['https://a'] },
      consensus: () => null,
    } as unknown as MethodContext);
    const expected = isAnswered ? { hasLeader: false, urls: ['https://a'] } : undefined;
    expect(await handlers.calls['remote.ping'](params as never, peer).catch(() => undefined)).toEqual(
      expected,
    );
    expect(handlers.answerAtOnce!('remote.ping', params, peer)).toEqual(expected);
    expect(handlers.answerAtOnce!('status', params, peer)).toBeUndefined();
  },
);
