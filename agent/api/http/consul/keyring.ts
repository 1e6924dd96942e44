/**
 * `/v1/operator/keyring` runs one operation on the gossip keys of all members, as in Consul. With
 * `/v1/agent/key-rotation`, this agent runs all the operations needed to replace the gossip key.
 */

import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { KeyReport, KeyringOperation } from '../../../../proto/gossip/keyring-operations.ts';
import type { RotationStatus } from '../../../gossip/runtime/key-rotation.ts';
import { parseJsonBody } from '../body.ts';
import { multiError } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { requireGossip } from '../require-gossip.ts';
import { type ApiResponse, empty, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import type { Keyrings, Rotation } from './keyring-schemas.ts';
import { parseRelayFactor } from './serf-query.ts';

export const keyringRoutes = defineRoutes(() => import('./keyring-schemas.ts'), {
  'GET /v1/operator/keyring': {
    summary: 'Lists the gossip keys that the members have installed.',
    access: 'keyring:read',
    query: { rings: 'Also list the keys of each single member.' },
    answer: 'keyring[]',
    handler: list,
  },
  'PUT /v1/operator/keyring': {
    summary: 'Makes an installed gossip key the primary key, with which the members encrypt.',
    access: 'keyring:write',
    body: 'gossipKey',
    handler: (request, context) => changeKeys('use', request, context),
  },
  'POST /v1/operator/keyring': {
    summary: 'Installs a gossip key on all members.',
    access: 'keyring:write',
    body: 'gossipKey',
    handler: (request, context) => changeKeys('install', request, context),
  },
  'DELETE /v1/operator/keyring': {
    summary: 'Removes a gossip key from all members.',
    access: 'keyring:write',
    body: 'gossipKey',
    handler: (request, context) => changeKeys('remove', request, context),
  },
  'GET /v1/agent/key-rotation': {
    summary: 'Reports the progress of `rollcall keyring rotate`, which replaces the gossip key.',
    access: 'keyring:read',
    answer: 'rotation',
    handler: (_request, context) => statusJson(requireGossip(context).keyRotation.status()),
  },
  'PUT /v1/agent/key-rotation': {
    summary: 'Replaces the gossip key on all members, as `rollcall keyring rotate` does.',
    access: 'keyring:write',
    query: { resume: 'Continue an interrupted rotation.' },
    body: 'rotationBody',
    answer: 'rotation',
    handler: startRotation,
  },
  'DELETE /v1/agent/key-rotation': {
    summary:
      'Aborts a running or interrupted rotation of the gossip key, and reverts all members to the old key.',
    access: 'keyring:write',
    answer: 'rotation',
    handler: async ({ token }, context) => statusJson(await requireGossip(context).keyRotation.abort(token)),
  },
});

/**
 * Lists the gossip keys in the cluster. With `?rings`, the response also has the keys of each member, primary
 * key first.
 */
async function list(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Keyrings[]>> {
  parseRelayFactor(request.get('relay-factor'));
  request.boolean('local-only', (value) => `Bad request: Error parsing local-only: ${JSON.stringify(value)}`);
  const report = await requireGossip(context).keys('list', '', request.token);
  rejectFailures(report, context);
  // Members that did not respond do not fail the request. They are listed in `Messages`.
  const messages = Object.fromEntries(report.silent.map((name) => [name, 'no answer']));
  return json([
    {
      WAN: false,
      Datacenter: context.facts.datacenter,
      Segment: '',
      ...(report.silent.length === 0 ? {} : { Messages: messages }),
      Keys: report.keys,
      PrimaryKeys: report.primaryKeys,
      NumNodes: report.members,
      ...(request.flag('rings') ? { Rings: report.rings } : {}),
    },
  ]);
}

async function changeKeys(
  operation: KeyringOperation,
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse> {
  parseRelayFactor(request.get('relay-factor'));
  const key = parseKey(request);
  const report = await requireGossip(context)
    .keys(operation, key, request.token)
    .catch((error: unknown) => {
      throw isExpected(error, 'BAD_REQUEST') ? lanError(error.message, context) : error;
    });
  rejectFailures(report, context);
  const { members, succeeded, silent } = report;
  if (silent.length === 0) return empty();
  const reasons = silent.map((name) => `${name}: no answer`);
  throw lanError(`${succeeded}/${members} nodes reported success`, context, reasons);
}

/**
 * Starts a key rotation. The body is `{"Key": base64}`, or `{}` for a new random key. `?resume` continues an
 * interrupted rotation.
 */
async function startRotation(request: ApiRequest, context: RouteContext): Promise<ApiResponse<Rotation>> {
  const { keyRotation } = requireGossip(context);
  if (request.flag('resume')) return statusJson(keyRotation.resume(request.token));
  const { Key = null } = request.body.length === 0 ? {} : parseJsonBody(request);
  if (Key !== null && typeof Key !== 'string') {
    throw new ExpectedError('BAD_REQUEST', 'Key must be a string');
  }
  return statusJson(await keyRotation.start(Key, request.token));
}

function statusJson({ state, step, reason, to, from }: RotationStatus): ApiResponse<Rotation> {
  return json({ State: state, Step: step ?? '', Reason: reason, To: to, From: from });
}

function parseKey(request: ApiRequest): string {
  try {
    const { Key } = parseJsonBody(request);
    return typeof Key === 'string' ? Key : '';
  } catch (error) {
    throw isExpected(error) ? new ExpectedError('BAD_REQUEST', `Bad request: ${error.message}`) : error;
  }
}

function rejectFailures({ failures, members }: KeyReport, context: RouteContext): void {
  const reasons = Object.entries(failures).map(([name, message]) => `${name}: ${message}`);
  if (reasons.length === 0) return;
  throw lanError(`${reasons.length}/${members} nodes reported failure`, context, reasons);
}

function lanError(summary: string, { facts }: RouteContext, reasons: readonly string[] = []): ExpectedError {
  return multiError('BAD_REQUEST', [`${facts.datacenter} (LAN) error: ${summary}`, ...reasons]);
}
