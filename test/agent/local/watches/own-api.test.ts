import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ownApi } from '../../../../agent/local/watches/own-api.ts';
import { changedResponses } from '../../../../agent/local/watches/watch-query.ts';
import { startApi } from '../../api/http/harness.ts';

const ports = {
  http: 8500,
  https: 8501,
  readOnly: -1,
  statusPage: -1,
  remote: -1,
  serf: 8301,
  server: 8300,
  dns: 8600,
};

test.each([
  [{}, 'http://127.0.0.1:8500'],
  [{ http: -1 }, 'https://[::1]:8501'],
  [{ http: 0, https: -1 }, undefined],
])('watches with the ports %j use %s', (changes, origin) => {
  const hosts = { clientHosts: ['0.0.0.0'], httpsHosts: ['::'] };
  expect(ownApi({ ports: { ...ports, ...changes }, ...hosts }, () => null)?.origin).toBe(origin);
});

test('watches work over HTTPS with a certificate for another name, and identify themselves', async () => {
  const pem = (name: string) =>
    readFileSync(new URL(`../../../fixtures/tls/${name}`, import.meta.url), 'utf8');
  const certificates = () => ({ ca: pem('ca.pem'), cert: pem('other.pem'), key: pem('other-key.pem') });
  const { http } = await startApi({}, undefined, { https: { certificates, verifyIncoming: true } });
  const hosts = { clientHosts: [], httpsHosts: ['127.0.0.1'] };
  const api = ownApi({ ports: { ...ports, http: -1, https: http.address.port }, ...hosts }, certificates)!;
  const stop = new AbortController();
  const errors: string[] = [];
  const watch = { type: 'nodes', path: '/v1/catalog/nodes?', token: '' };
  const responses = changedResponses(watch, api, {
    signal: stop.signal,
    onError: (message) => {
      errors.push(message);
      stop.abort();
    },
    pause: async () => {},
  });
  const { value } = await responses.next();
  stop.abort();
  expect([errors, value?.body]).toEqual([[], expect.stringMatching(/^\[/)]);
});
