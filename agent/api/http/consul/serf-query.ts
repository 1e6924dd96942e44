/** `/v1/agent/query-members/NAME`: sends a Serf query to members and returns their responses. */

import { ExpectedError } from '../../../../proto/errors.ts';
import { compileRegex } from '../../../../proto/filter/regex.ts';
import { parseCount } from '../../../../proto/parse/query-parameters.ts';
import type { QueryRequest } from '../../../gossip/core/membership.ts';
import { internalPrefix } from '../../../gossip/core/serf/internal-prefix.ts';
import { payloadText } from '../../../gossip/events/user-events.ts';
import type { ApiRequest } from '../request.ts';
import { requireGossip } from '../require-gossip.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { QueryResponses } from './serf-query-schemas.ts';

const relayFactorMax = 5;
const timeoutMsMax = 120_000;

const queryRoute = {
  summary:
    'Sends a query to the members by gossip and collects their responses, as `serf query` does. The request body is the payload of the query.',
  access: 'event:write',
  query: {
    node: 'Ask only the member with this name. Repeatable.',
    tag: 'Ask only the members with a matching tag, written as `KEY=REGEX`. Repeatable.',
    ack: 'Also list the members that have received the query.',
    'relay-factor': 'Number of members that relay each response, up to 5.',
    timeout: 'How long to wait for responses, such as `5s`.',
  },
  body: 'application/octet-stream',
  answer: 'queryResponses',
  handler: query,
} as const;

export const queryRoutes = defineRoutes(() => import('./serf-query-schemas.ts'), {
  'PUT /v1/agent/query-members/{name}': queryRoute,
  'POST /v1/agent/query-members/{name}': queryRoute,
});

/**
 * Sends the query with the request body as its payload. `node=NAME` and `tag=KEY=REGEX` select members and
 * can be repeated. The other parameters are `ack`, `relay-factor=` and `timeout=`.
 */
async function query(request: ApiRequest, context: RouteContext): Promise<ApiResponse<QueryResponses>> {
  const name = request.required('Missing name');
  if (name.startsWith(internalPrefix)) {
    throw new ExpectedError('BAD_REQUEST', `query names that begin with "${internalPrefix}" are reserved`);
  }
  const { acks, answers } = await requireGossip(context).membership.query({
    name,
    payload: new Uint8Array(request.body),
    nodes: request.all('node'),
    tags: parseTags(request),
    ack: request.flag('ack'),
    relayFactor: parseRelayFactor(request.single('relay-factor')),
    timeoutMs: parseTimeout(request),
  });
  return json({
    Acks: acks,
    Answers: answers.map(({ from, payload }) => ({ From: from, Payload: payloadText(payload) })),
  });
}

function parseTags(request: ApiRequest): QueryRequest['tags'] {
  const pairs = request.all('tag').map((text): [string, string] => {
    const at = text.indexOf('=');
    if (at < 1) {
      throw new ExpectedError('BAD_REQUEST', `Invalid tag: ${JSON.stringify(text)} is not KEY=REGEX`);
    }
    const regex = text.slice(at + 1);
    compileRegex(regex);
    return [text.slice(0, at), regex];
  });
  return Object.fromEntries(pairs);
}

/** The number of other members that relay each response, in case a member cannot reach this agent. */
export function parseRelayFactor(value: string): number {
  const message = `Bad request: Invalid relay-factor: Relay factor must be in range: [0, ${relayFactorMax}]`;
  return parseCount(value || '0', () => message, 0, relayFactorMax);
}

/**
 * Parses `?timeout=` into milliseconds. Returns 0 if it is missing, which selects Serf's default for the
 * cluster's size.
 */
function parseTimeout(request: ApiRequest): number {
  const message = `Invalid timeout: it must be a duration of at most ${timeoutMsMax / 1_000}s`;
  const ms = request.durationMs('timeout', () => message);
  if (ms === null || (ms > 0 && ms <= timeoutMsMax)) return ms ?? 0;
  throw new ExpectedError('BAD_REQUEST', message);
}
