/** `/v1/agent`: one host, its services and its checks. */
import { z } from 'zod';
import { checkInput, serviceInput } from '../../../proto/schema/definitions.ts';
import { ttlUpdate } from '../body-schemas.ts';
import { coordinate, count, localCheck, localHealth, localService, member, texts } from './catalog-shapes.ts';
import { filter, type Operations } from './operation.ts';

const text = z.string();
const anything = z.record(z.string(), z.unknown());
const maintenance = { enable: '`true` or `false`.', reason: 'Shown in the output of its check.' };
const note = { note: 'Output of the check.' };
const health = { format: '`text`: only the status.' };

const items = z.array(z.object({ item: text, id: text, change: text }));
const rotation = z.object({ State: text, Step: text, Reason: text, To: text, From: text });
const metric = z.object({ Name: text, Value: z.number(), Labels: texts });

const checkRun = z.object({
  CheckID: text,
  Result: text,
  Output: text,
  DurationMs: count,
  Metrics: z.array(z.object({ Name: text, Value: z.number(), Unit: text })),
  Details: anything,
  From: text,
  Status: text,
  RollcallStatus: text,
});

const info = z.object({
  Name: text,
  ID: text,
  Version: text,
  Datacenter: text,
  Server: z.boolean(),
  StartedAt: text,
  UptimeSeconds: count,
  Servers: z
    .object({
      Known: z.array(z.object({ Name: text, Address: text })),
      Current: text,
      DisconnectedSince: text,
      LastError: text,
    })
    .nullable()
    .describe('Null on a server.'),
  Journal: z.object({ Unacknowledged: count }),
  Sync: z.object({ ComparedAt: text, Failures: count, LastError: text }),
  Address: z.object({
    Advertised: text,
    Observed: z.array(z.object({ Address: text, ReportedBy: text, At: text })),
  }),
  Members: z.record(z.string(), count),
  LocalEvents: z.object({
    Sent: count,
    Omitted: count,
    Queued: count,
    Received: count,
    Undecodable: count,
  }),
  OrphansKilled: count,
  Gossip: z.record(z.string(), z.number()),
  Raft: anything.nullable(),
});

const serfQuery = {
  summary: 'Send a query of Serf to members. The body is its payload.',
  query: {
    node: 'Name of a member. Repeatable.',
    tag: '`KEY=REGEX` for the tags of members. Repeatable.',
    ack: 'Also list who received it.',
    'relay-factor': 'Number of members that relay each response, up to 5.',
    timeout: 'Such as `5s`.',
  },
  body: 'application/octet-stream',
  answer: z.object({
    Acks: z.array(text),
    Answers: z.array(z.object({ From: text, Payload: text.nullable() })),
  }),
};

export const agentOperations = {
  'GET /v1/agent/self': {
    summary: 'The agent, its configuration without secrets, and its statistics.',
    answer: z.object({
      Config: anything,
      DebugConfig: anything,
      Coord: coordinate.optional(),
      Member: member,
      Stats: z.record(z.string(), texts),
      Meta: texts,
    }),
  },
  'GET /v1/agent/version': {
    summary: "The version of Consul's API.",
    answer: z.object({ SHA: text, BuildDate: text, HumanVersion: text, FIPS: text }),
  },
  'GET /v1/agent/host': {
    summary: 'Memory, processors and disk of the host.',
    answer: z.object({
      Memory: z.record(z.string(), z.number()),
      CPU: z.array(anything),
      Host: anything,
      Disk: anything,
      CollectionTime: count.describe('Nanoseconds.'),
      Errors: z.null(),
    }),
  },
  'GET /v1/agent/info': { summary: 'Connections, journal, gossip and Raft of the agent.', answer: info },
  'PUT /v1/agent/doctor': {
    summary: 'Examine the host of the agent and its connections, as `rollcall doctor` does.',
    answer: z.object({
      Node: text,
      Findings: z.array(z.object({ Subject: text, Status: text, Message: text, Advice: text })),
    }),
  },
  'GET /v1/agent/members': {
    summary: 'The members that the agent knows by gossip.',
    query: filter,
    answer: z.array(member).nullable(),
  },
  'PUT /v1/agent/join/{address}': { summary: 'Join a cluster through one of its members.' },
  'PUT /v1/agent/leave': { summary: 'Leave the cluster and stop the agent.' },
  'PUT /v1/agent/force-leave/{node}': {
    summary: 'Change a failed member to the state `left`.',
    query: { prune: 'Also remove it from the list of members.' },
  },
  'PUT /v1/agent/reload': {
    summary: 'Reload the configuration.',
    answer: z.object({ items, live: z.array(text), restart: z.array(text) }),
  },
  'PUT /v1/agent/maintenance': { summary: 'Maintenance mode of the node.', query: maintenance },
  'GET /v1/agent/checks': {
    summary: 'The checks of this host, by id.',
    query: filter,
    answer: z.record(z.string(), localCheck),
  },
  'PUT /v1/agent/check/register': { summary: 'Register a check on this host.', body: checkInput },
  'PUT /v1/agent/check/deregister/{check_id}': { summary: 'Deregister a check.' },
  'PUT /v1/agent/check/run/{check_id}': { summary: 'Run a check now.', answer: checkRun },
  'PUT /v1/agent/check/pass/{check_id}': { summary: 'Set a TTL check to passing.', query: note },
  'PUT /v1/agent/check/warn/{check_id}': { summary: 'Set a TTL check to warning.', query: note },
  'PUT /v1/agent/check/fail/{check_id}': { summary: 'Set a TTL check to critical.', query: note },
  'PUT /v1/agent/check/update/{check_id}': { summary: 'Set the status of a TTL check.', body: ttlUpdate },
  'GET /v1/agent/services': {
    summary: 'The services of this host, by id.',
    query: filter,
    answer: z.record(z.string(), localService),
  },
  'GET /v1/agent/service/{service_id}': {
    summary: 'One service of this host.',
    query: {
      hash: '`ContentHash` that the client knows: wait until it changes.',
      wait: 'Maximum time to wait.',
    },
    answer: localService.extend({ ContentHash: text }),
  },
  'PUT /v1/agent/service/register': {
    summary: 'Register a service on this host.',
    query: { 'replace-existing-checks': 'Remove its checks that are not in the body.' },
    body: serviceInput,
  },
  'PUT /v1/agent/service/deregister/{service_id}': { summary: 'Deregister a service and its checks.' },
  'PUT /v1/agent/service/maintenance/{service_id}': {
    summary: 'Maintenance mode of a service.',
    query: maintenance,
  },
  'GET /v1/agent/health/service/id/{service_id}': {
    summary: 'Health of a service by id. Status 200 passing, 429 warning, 503 critical, 404 unknown.',
    query: health,
    answer: localHealth,
  },
  'GET /v1/agent/health/service/name/{service}': {
    summary: 'The same for all instances of a service on this host.',
    query: health,
    answer: z.array(localHealth),
  },
  'GET /v1/agent/metrics': {
    summary: 'Metrics.',
    query: { format: '`prometheus`: text for Prometheus.' },
    answer: z.object({
      Timestamp: text,
      Gauges: z.array(metric),
      Points: z.array(metric),
      Counters: z.array(metric),
      Samples: z.array(metric),
    }),
  },
  'GET /v1/agent/monitor': {
    summary: 'The log of the agent, as it is written.',
    query: { loglevel: 'trace, debug, info, warn or error.', logjson: 'One JSON object per line.' },
    answer: 'text/plain',
  },
  'PUT /v1/agent/user-event/{name}': {
    summary: 'Send a user event of Serf. The body is its payload.',
    query: { coalesce: 'Handlers may combine several events of this name.' },
    body: 'application/octet-stream',
    answer: z.object({ Name: text, Payload: text.nullable(), Coalesce: z.boolean() }),
  },
  'PUT /v1/agent/query-members/{name}': serfQuery,
  'POST /v1/agent/query-members/{name}': serfQuery,
  'GET /v1/agent/key-rotation': { summary: 'State of a rotation of the gossip key.', answer: rotation },
  'PUT /v1/agent/key-rotation': {
    summary: 'Replace the gossip key on all members.',
    query: { resume: 'Continue an interrupted rotation.' },
    body: z.object({ Key: text.optional().describe('Base64; default: a random key.') }),
    answer: rotation,
  },
  'DELETE /v1/agent/key-rotation': { summary: 'End a rotation of the gossip key.', answer: rotation },
} satisfies Operations;
