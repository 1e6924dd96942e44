/** `/v1/catalog`, `/v1/health`, `/v1/coordinate` and `/v1/status`. */
import { z } from 'zod';
import { coordinateUpdate } from '../body-schemas.ts';
import { deregisterInput, registerInput } from '../consul/catalog-register-body.ts';
import {
  catalogService,
  check,
  count,
  instance,
  node,
  nodeCoordinate,
  serviceHealth,
} from './catalog-shapes.ts';
import { blocking, catalogRead, filter, type Operations } from './operation.ts';

const tag = { tag: 'Only instances with this tag. Repeatable.' };
const noMesh = { query: blocking, answer: z.array(z.never()) };

const values = z.object({
  Name: z.string().describe("'' for the time that a run took."),
  Unit: z.string(),
  Warning: z.string(),
  Critical: z.string(),
  Periods: z.array(
    z.object({
      StepSeconds: z.number(),
      Points: z
        .array(z.array(z.number()).length(4))
        .describe('Start in Unix seconds; the lowest, the mean and the highest value.'),
    }),
  ),
});

const server = z.object({
  Name: z.string(),
  Address: z.string(),
  State: z.string(),
  Since: z.string(),
  Page: z.string().describe("Address of its web page; '' if it accepts no connections from other hosts."),
});

export const catalogOperations = {
  'GET /v1/catalog/datacenters': { summary: 'The datacenter of the agent.', answer: z.array(z.string()) },
  'GET /v1/catalog/nodes': { summary: 'All nodes.', query: catalogRead, answer: z.array(node) },
  'GET /v1/catalog/services': {
    summary: 'The names of all services, each with the tags of its instances.',
    query: catalogRead,
    answer: z.record(z.string(), z.array(z.string())),
  },
  'GET /v1/catalog/service/{service}': {
    summary: 'The instances of a service with their nodes.',
    query: { ...catalogRead, ...tag },
    answer: z.array(catalogService),
  },
  'GET /v1/catalog/connect/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
  'GET /v1/catalog/node/{node}': {
    summary: 'A node and its services by id; null if there is no such node.',
    query: { ...blocking, ...filter },
    answer: z.object({ Node: node, Services: z.record(z.string(), instance) }).nullable(),
  },
  'GET /v1/catalog/node-services/{node}': {
    summary: 'A node and the list of its services.',
    query: { ...blocking, ...filter },
    answer: z.object({ Node: node.nullable(), Services: z.array(instance).nullable() }),
  },
  'PUT /v1/catalog/register': {
    summary: 'Register a node that runs no agent, with a service and checks.',
    body: registerInput,
    answer: z.boolean(),
  },
  'PUT /v1/catalog/deregister': {
    summary: 'Deregister a node, or one of its services or checks.',
    body: deregisterInput,
    answer: z.boolean(),
  },
  'GET /v1/health/node/{node}': {
    summary: 'The checks of a node and of its services.',
    query: { ...blocking, ...filter },
    answer: z.array(check),
  },
  'GET /v1/health/checks/{service}': {
    summary: 'The checks of the instances of a service.',
    query: catalogRead,
    answer: z.array(check),
  },
  'GET /v1/health/state/{state}': {
    summary: 'All checks with a status: any, passing, warning or critical.',
    query: catalogRead,
    answer: z.array(check),
  },
  'GET /v1/health/service/{service}': {
    summary: 'The instances of a service with their nodes and checks.',
    query: { ...catalogRead, ...tag, passing: 'Only instances of which all checks are passing.' },
    answer: z.array(serviceHealth),
  },
  'GET /v1/health/connect/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
  'GET /v1/health/ingress/{service}': { summary: 'Always empty: there is no service mesh.', ...noMesh },
  'GET /v1/health/values/{node}': {
    summary: 'What a check has measured within the last day.',
    query: { check: 'Id of the check.' },
    answer: z.object({ Node: z.string(), Check: z.string(), Values: z.array(values) }),
  },
  'PUT /v1/health/run/{node}': {
    summary: 'Run a check of any node now.',
    query: { check: 'Id of the check.' },
    answer: z.object({
      Node: z.string(),
      CheckID: z.string(),
      From: z.string(),
      RollcallStatus: z.string(),
      Output: z.string(),
      DurationMs: count,
    }),
  },
  'PUT /v1/health/maintenance/{node}': {
    summary: 'Maintenance mode of any node or service.',
    query: {
      enable: '`true` or `false`.',
      service: 'Id of a service; default: the node.',
      reason: 'Shown in the output of its check.',
    },
  },
  'GET /v1/coordinate/datacenters': {
    summary: 'The network coordinates of the servers.',
    answer: z.array(
      z.object({ Datacenter: z.string(), AreaID: z.string(), Coordinates: z.array(nodeCoordinate) }),
    ),
  },
  'GET /v1/coordinate/nodes': {
    summary: 'The network coordinates of all nodes.',
    query: blocking,
    answer: z.array(nodeCoordinate),
  },
  'PUT /v1/coordinate/update': {
    summary: 'Accepted for clients of Consul, without an effect: coordinates come from gossip.',
    body: coordinateUpdate,
  },
  'GET /v1/coordinate/node/{node}': {
    summary: 'The network coordinate of a node.',
    query: blocking,
    answer: z.array(nodeCoordinate),
  },
  'GET /v1/status/leader': { summary: 'RPC address of the leader.', answer: z.string() },
  'GET /v1/status/peers': { summary: 'RPC addresses of the voters.', answer: z.array(z.string()) },
  'GET /v1/status/cluster': {
    summary: 'Whether the servers can write, as the agent sees it. Also responds without servers.',
    answer: z.object({
      Time: z.string(),
      Agent: z.string(),
      Datacenter: z.string(),
      Version: z.string(),
      Error: z.string().describe("Why no server responds, or ''."),
      ConnectedTo: z.string(),
      Leader: z.string().describe("'' while nothing can be written."),
      Term: count,
      LastOffset: count,
      Log: z.string(),
      Servers: z.array(server),
    }),
  },
  'GET /v1/status/gossip': {
    summary:
      'The members as the agent sees them: first those that do not respond, then the slowest. At most 200.',
    answer: z.object({
      Agent: z.string(),
      Counts: z.record(z.string(), count).describe('By state.'),
      HealthScore: count.describe('Of the agent itself; 0 is healthy.'),
      Members: z.array(
        z.object({
          Name: z.string(),
          State: z.string(),
          Since: z.string(),
          RttMs: z.number().nullable().describe('Estimated round-trip time in milliseconds.'),
        }),
      ),
    }),
  },
} satisfies Operations;
