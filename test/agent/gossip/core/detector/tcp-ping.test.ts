import { expect, test } from 'vitest';
import { TcpPing } from '../../../../../agent/gossip/core/detector/tcp-ping.ts';
import type { Ping } from '../../../../../proto/gossip/messages.ts';
import { setup } from '../harness.ts';

function send() {
  const { requests, addMember, core } = setup();
  const target = addMember('target').endpoint;
  const { addr: sourceAddr, port: sourcePort, name: sourceNode } = core.localNode.record;
  const ping: Ping = { type: 'ping', seqNo: 70, node: 'target', sourceAddr, sourcePort, sourceNode };
  let refusals = 0;
  const tcpPing = new TcpPing(core.streamRequests, () => {
    refusals += 1;
  });
  tcpPing.send(target, ping, 900);
  return { requests, ping, refusals: () => refusals, stream: requests[0]!, target, tcpPing };
}

test('a refused connection is reported at once', () => {
  const { refusals, stream, tcpPing } = send();
  expect([refusals(), tcpPing.result]).toEqual([0, 'timeout']);
  stream.reader!.fail('refused');
  expect([refusals(), tcpPing.result]).toEqual([1, 'refused']);
});

test('a stopped process is distinguished from a host that is down', () => {
  const { refusals, stream, tcpPing } = send();
  stream.reader!.open!();
  expect(tcpPing.result).toBe('no reply');
  stream.reader!.fail('timeout');
  expect([refusals(), tcpPing.result]).toEqual([0, 'no reply']);
});

test('only an ack with the number of the ping is an answer', () => {
  const wrong = send();
  wrong.stream.respond({ type: 'ackResp', seqNo: 71, payload: null });
  expect(wrong.tcpPing.result).toBe('timeout');
  const right = send();
  right.stream.respond({ type: 'ackResp', seqNo: 70, payload: null });
  expect(right.tcpPing.result).toBe('answered');
});

test('the ping is sent once, and results after stop() are ignored', () => {
  const { requests, ping, refusals, stream, target, tcpPing } = send();
  tcpPing.send(target, ping, 900);
  expect(requests).toHaveLength(1);
  tcpPing.stop();
  stream.reader!.fail('refused');
  expect([refusals(), tcpPing.result]).toEqual([0, 'timeout']);
});
