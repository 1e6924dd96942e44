/** Schemas of the nodes, services, checks and members that several route files return. */
import * as z from 'zod';
import { count, text, texts } from '../../../../proto/schema/api/fields.ts';
import type { JsonOf } from '../../../../proto/schema/api/operation.ts';

const indexes = { CreateIndex: count, ModifyIndex: count };
const time = z.string().describe("RFC 3339, or ''.");
const address = z.object({ Address: text, Port: count });
const addresses = z.record(z.string(), address).optional();
const weights = z.object({ Passing: z.int(), Warning: z.int() });
const proxy = z
  .object({ MeshGateway: z.object({}), Expose: z.object({}) })
  .describe('There is no service mesh.');

export const node = z
  .object({
    ID: text,
    Node: text,
    Address: text,
    Datacenter: text,
    TaggedAddresses: texts.nullable(),
    Meta: texts.nullable(),
    ...indexes,
  })
  .meta({ id: 'Node' });
export type ApiNode = JsonOf<typeof node>;

const checkFields = {
  Node: text,
  CheckID: text,
  Name: text,
  Status: text.describe(
    "For Consul's clients: `passing`, `warning` or `critical`, unless `/v1/catalog/register` got another one.",
  ),
  Notes: text,
  Output: text,
  ServiceID: text,
  ServiceName: text,
  ServiceTags: z.array(text),
  Type: text,
  Definition: z.record(z.string(), z.unknown()),
  ...indexes,
  RollcallStatus: text.describe('The real status: also `pending`, `stale` or `maintenance`.'),
  LastChange: time,
};
const liveOutput = { OutputLive: z.boolean().optional(), OutputTime: text.optional() };
export const check = z.object({ ...checkFields, ...liveOutput }).meta({ id: 'Check' });
export type ApiCheck = JsonOf<typeof check>;

export const localCheck = z
  .object({
    ...checkFields,
    Interval: text,
    Timeout: text,
    ExposedPort: z.literal(0),
    LastResult: time,
    Restored: z.boolean().describe('The status is that from before a restart of the agent.'),
  })
  .meta({ id: 'LocalCheck' });
export type ApiLocalCheck = JsonOf<typeof localCheck>;

const serviceFields = {
  Kind: text.optional(),
  ID: text,
  Service: text,
  Tags: z.array(text),
  Port: count,
  Address: text,
  TaggedAddresses: addresses,
  Weights: weights,
  EnableTagOverride: z.boolean(),
};
export const localService = z
  .object({ ...serviceFields, Meta: texts, Datacenter: text })
  .meta({ id: 'LocalService' });
export type ApiLocalService = JsonOf<typeof localService>;

export const instance = z
  .object({ ...serviceFields, Meta: texts.nullable(), Proxy: proxy, Connect: z.object({}), ...indexes })
  .meta({ id: 'Service' });

export const catalogService = z
  .object({
    ID: text.describe('Id of the node.'),
    Node: text,
    Address: text,
    Datacenter: text,
    TaggedAddresses: texts.nullable(),
    NodeMeta: texts.nullable(),
    ServiceKind: text,
    ServiceID: text,
    ServiceName: text,
    ServiceTags: z.array(text),
    ServiceAddress: text,
    ServiceTaggedAddresses: addresses,
    ServiceWeights: weights,
    ServiceMeta: texts,
    ServicePort: count,
    ServiceEnableTagOverride: z.boolean(),
    ServiceProxy: proxy,
    ServiceConnect: z.object({}),
    ...indexes,
  })
  .meta({ id: 'CatalogService' });
export type CatalogService = JsonOf<typeof catalogService>;

export const serviceHealth = z.object({ Node: node, Service: instance, Checks: z.array(check) });
export type ServiceHealth = JsonOf<typeof serviceHealth>;

export const localHealth = z.object({
  AggregatedStatus: z.enum(['passing', 'warning', 'critical', 'maintenance']),
  Service: localService.nullable().describe('Null with status 404, as is `Checks`.'),
  Checks: z.array(localCheck).nullable(),
});
export type LocalHealth = JsonOf<typeof localHealth>;

export const member = z
  .object({
    Name: text,
    Addr: text,
    Port: count,
    Tags: texts,
    Status: z.int().min(1).max(4).describe('1 alive, 2 leaving, 3 left, 4 failed'),
    ProtocolMin: count,
    ProtocolMax: count,
    ProtocolCur: count,
    DelegateMin: count,
    DelegateMax: count,
    DelegateCur: count,
  })
  .meta({ id: 'Member' });
export type ApiMember = JsonOf<typeof member>;

export const coordinate = z
  .object({ Vec: z.array(z.number()), Error: z.number(), Adjustment: z.number(), Height: z.number() })
  .meta({ id: 'Coordinate' });
export const nodeCoordinate = z.object({ Node: text, Segment: text, Coord: coordinate });
export type NodeCoordinate = JsonOf<typeof nodeCoordinate>;
