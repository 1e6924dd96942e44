import { expect, test, vi } from 'vitest';
import { makeLogger } from '../../../../../agent/logger.ts';
import { Access, fullAccess } from '../../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../../proto/acl/authorizer.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { startApi } from '../harness.ts';

/** An API whose agent logs nothing below `error`. */
async function start() {
  const logger = makeLogger({ logLevel: 'error', logJson: false, nodeName: 'client1' }, () => {});
  return { logger, api: await startApi({ followLog: logger.follow }) };
}

/** Sends the request, logs one debug and one info message, and returns the first chunk of the response. */
async function firstChunk(query: string): Promise<string> {
  const { logger, api } = await start();
  const response = await fetch(api.url(`/v1/agent/monitor?${query}`));
  const reader = response.body!.getReader();
  const chunk = reader.read();
  logger.debug('looked');
  logger.info('joined', { member: 'web-2' });
  const text = Buffer.from((await chunk).value!).toString();
  await reader.cancel();
  return text;
}

test("the log arrives in Consul's format, also below the level of the agent's own log", async () => {
  expect(await firstChunk('')).toMatch(/^\d{4}-\S+Z \[INFO\] {2}agent: joined: member="web-2"\n$/);
  expect(await firstChunk('loglevel=debug')).toMatch(/^\S+ \[DEBUG\] agent: looked\n/);
});

test('with logjson, each line has the keys of Consul', async () => {
  expect(JSON.parse(await firstChunk('logjson'))).toEqual({
    ...{ '@level': 'info', '@message': 'joined', '@module': 'agent', '@timestamp': expect.any(String) },
    member: 'web-2',
  });
});

test('an unknown level is rejected', async () => {
  const { api } = await start();
  const { status, text } = await api.request('/v1/agent/monitor?loglevel=loud');
  expect([status, text]).toEqual([400, 'Bad request: Unknown log level: loud']);
});

test.each([
  ['is deleted', () => Promise.reject(new ExpectedError('TOKEN_UNKNOWN'))],
  ['loses its right', async () => new Access(new Authorizer([], 'deny'), 'id', '')],
])('the stream ends when its token %s', async (_name, accessOf) => {
  const clock = new VirtualClock();
  const acl = { accessOf: async () => fullAccess, forget: () => {}, secretFor: (given: string) => given };
  const unfollow = vi.fn();
  const api = await startApi({ clock, acl, followLog: () => unfollow });
  const response = await fetch(api.url('/v1/agent/monitor'));
  await clock.settleFor(6_000);
  expect(unfollow).not.toHaveBeenCalled();
  acl.accessOf = accessOf;
  await clock.settleFor(6_000);
  expect(unfollow).toHaveBeenCalledOnce();
  expect([await response.text(), api.bugs]).toEqual(['', []]);
});

test.each([
  ['', '\n'],
  ['?logjson', ' '],
])('an idle stream%s sends white space before a proxy closes it', async (query, sent) => {
  const clock = new VirtualClock();
  const api = await startApi({ clock, followLog: () => () => {} });
  const response = await fetch(api.url(`/v1/agent/monitor${query}`));
  await clock.settleFor(49_000);
  await api.http.stop();
  expect(await response.text()).toBe(sent);
});
