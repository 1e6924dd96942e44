/**
 * `/v1/notify/test`: lets the leader send a sample, because the secrets of applied receivers do not leave the
 * servers. `/v1/notify/settings`: the address and the time zone in messages.
 */

import { ExpectedError } from '../../../../proto/errors.ts';
import { decodeJsonBody } from '../body.ts';
import { json } from '../response.ts';
import { defineRoutes } from '../route.ts';

/** Longer than the 20 s for which the leader waits for the receiver. */
const timeoutMs = 25_000;

export const sampleRoutes = defineRoutes(() => import('../../../../proto/schema/api/notify.ts'), {
  'PUT /v1/notify/test': {
    summary:
      'Makes the leader send a sample notification to a receiver, and returns the answers of the receiver.',
    access: 'operator:write',
    query: {
      receiver: 'Name of the receiver.',
      severity: '`critical`, `warning` or `info` (the default).',
      resolve: 'Also send that the problem is over.',
      by: 'Name of the author, for the text of the sample.',
    },
    answer: 'sampleResult[]',
    handler: async (request, { rpc }) => {
      const severity = request.get('severity') || 'info';
      if (severity !== 'critical' && severity !== 'warning' && severity !== 'info')
        throw new ExpectedError('BAD_REQUEST', 'Invalid severity: must be critical, warning or info');
      const params = {
        receiver: request.get('receiver'),
        resolve: request.flag('resolve'),
        by: request.get('by'),
      };
      return json((await rpc.call('notify.test', { ...params, severity }, { timeoutMs })).results);
    },
  },
  'PUT /v1/notify/settings': {
    summary:
      'Sets the address of the web page and the time zone that messages use, unless a file has `notify.page_url` or `notify.timezone`. An empty value removes the setting, and a missing one keeps it.',
    access: 'operator:write',
    query: {
      page_url: 'Such as `https://rollcall.example.com`.',
      timezone: 'Such as `Europe/Berlin`.',
      by: 'Name of the author.',
    },
    answer: 'boolean',
    handler: async ({ query }, { rpc }) => {
      const [pageUrl, timezone] = [query.get('page_url') ?? undefined, query.get('timezone') ?? undefined];
      await rpc.call('notify.settings', { pageUrl, timezone, by: query.get('by') ?? '' });
      return json(true);
    },
  },
  'PUT /v1/notify/heartbeat': {
    summary:
      'Sets the URL of the heartbeat, as the web page does. The same rules and errors apply as for a receiver in `POST /v1/definitions`.',
    access: 'operator:write',
    query: { test: 'Only request the URL once.', by: 'Name of the author.' },
    body: 'heartbeatInput',
    answer: 'boolean',
    handler: async (request, { rpc }) => {
      const url = Object(decodeJsonBody(request.body)).URL;
      if (typeof url !== 'string') throw new ExpectedError('BAD_REQUEST', 'Invalid URL: must be a string');
      const method = request.flag('test') ? 'heartbeat.test' : 'heartbeat.put';
      await rpc.call(method, { url: url.trim(), by: request.get('by') }, { timeoutMs });
      return json(true);
    },
  },
  'PUT /v1/notify/test-unsaved': {
    summary:
      'Makes the leader send a sample notification to the receiver in the body, and stores nothing. The rules and errors are those of `POST /v1/definitions`.',
    access: 'operator:write',
    query: { by: 'Name of the author, for the text of the sample.' },
    body: 'testedReceiver',
    answer: 'sampleResult[]',
    handler: async (request, { rpc }) => {
      const params = { source: JSON.stringify(decodeJsonBody(request.body)), by: request.get('by') };
      return json((await rpc.call('receiver.test', params, { timeoutMs })).results);
    },
  },
});
