/** `filter=`: the fields that it may use for each kind of row, by their names in the response. */
import { compileFilter, type Fields } from '../../../proto/filter/filter.ts';
import { TimeSlices } from '../../../proto/filter/time-slices.ts';
import type { Clock } from '../../../proto/host.ts';
import type { ApiRequest } from '../request.ts';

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

export const memberFields: Fields = {
  Name: 'string',
  Addr: 'string',
  Port: 'number',
  Tags: 'texts',
  Status: 'number',
  ProtocolMin: 'number',
  ProtocolMax: 'number',
  ProtocolCur: 'number',
  DelegateMin: 'number',
  DelegateMax: 'number',
  DelegateCur: 'number',
};

export const healthServiceFields: Fields = {
  Node: { fields: nodeFields },
  Service: { fields: serviceFields },
  Checks: { listOf: checkFields },
};

/** CPU time for the filter of one request. */
const filterMsMax = 10_000;

/** Returns the rows that match the request's filter. Rejects with BAD_REQUEST if the filter is wrong or takes too much CPU time. */
export async function applyFilter<Row>(
  request: ApiRequest,
  clock: Clock,
  rows: readonly Row[],
  fields: Fields,
): Promise<readonly Row[]> {
  const expression = request.get('filter');
  if (expression === '') return rows;
  const matches = compileFilter(expression, fields);
  const slices = new TimeSlices(clock, filterMsMax);
  const selected: Row[] = [];
  for (const row of rows) {
    if (slices.run(() => matches(row))) selected.push(row);
    await slices.next();
  }
  return selected;
}
