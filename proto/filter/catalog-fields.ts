/** The fields that a filter may use for each kind of catalog row, by their names in the response. */
import type { Fields } from './fields.ts';

const taggedAddresses = { mapOf: { Address: 'string', Port: 'number' } } as const;
const weights = { fields: { Passing: 'number', Warning: 'number' } } as const;
const proxy = {
  fields: {
    DestinationServiceName: 'string',
    DestinationServiceID: 'string',
    LocalServiceAddress: 'string',
    LocalServicePort: 'number',
  },
} as const;
const connect = { fields: { Native: 'bool' } } as const;

export const checkFields: Fields = {
  CheckID: 'string',
  Name: 'string',
  Node: 'string',
  Notes: 'string',
  Output: 'string',
  ServiceID: 'string',
  ServiceName: 'string',
  ServiceTags: 'strings',
  Status: 'string',
  Type: 'string',
  Definition: { fields: { Labels: 'texts' } },
};

export const serviceFields: Fields = {
  ID: 'string',
  Service: 'string',
  Kind: 'string',
  Tags: 'strings',
  Address: 'string',
  Port: 'number',
  Meta: 'texts',
  TaggedAddresses: taggedAddresses,
  Weights: weights,
  EnableTagOverride: 'bool',
  Proxy: proxy,
  Connect: connect,
};

export const nodeFields: Fields = {
  Node: 'string',
  ID: 'string',
  Address: 'string',
  Datacenter: 'string',
  Meta: 'texts',
  TaggedAddresses: 'texts',
};

export const catalogServiceFields: Fields = {
  Node: 'string',
  ID: 'string',
  Address: 'string',
  Datacenter: 'string',
  NodeMeta: 'texts',
  TaggedAddresses: 'texts',
  ServiceID: 'string',
  ServiceName: 'string',
  ServiceKind: 'string',
  ServiceTags: 'strings',
  ServiceAddress: 'string',
  ServicePort: 'number',
  ServiceMeta: 'texts',
  ServiceTaggedAddresses: taggedAddresses,
  ServiceWeights: weights,
  ServiceEnableTagOverride: 'bool',
  ServiceProxy: proxy,
  ServiceConnect: connect,
};

export const healthServiceFields: Fields = {
  Node: { fields: nodeFields },
  Service: { fields: serviceFields },
  Checks: { listOf: checkFields },
};
