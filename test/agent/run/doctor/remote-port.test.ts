import { expect, test } from 'vitest';
import { examineUrl } from '../../../../agent/run/doctor/remote-port.ts';
import { skipWithOneLoopbackAddress } from '../../../linux.ts';
import { makeCluster, openPort } from '../../../proto/remote/harness.ts';

const cluster = await makeCluster();

test.for<[string[], string[], RegExp]>([
  [['127.0.0.1'], ['passing'], /leads to this cluster\./],
  [['127.0.0.1', '127.0.0.2'], ['passing', 'warning'], /address 127\.0\.0\.2.*refused.*addresses\.remote/],
  [['127.0.0.2', '127.0.0.3'], ['warning'], /connection refused/],
  [[], ['warning'], /DNS lookup of servers\.test failed/],
])('the name in the URL has the addresses %j', async ([addresses, statuses, text], t) => {
  if (addresses.includes('127.0.0.2')) await skipWithOneLoopbackAddress(t);
  const { port } = await openPort(cluster.certificates);
  const find = async () => addresses.map((address) => ({ address, family: 4 }));
  const results = await examineUrl(`https://servers.test:${port}`, cluster.ca, find);
  expect(results.map(({ Status }) => Status)).toEqual(statuses);
  expect(JSON.stringify(results.at(-1))).toMatch(text);
});
