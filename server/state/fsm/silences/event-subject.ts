/** Decides in whose timeline the events of a silence stand. */
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { SilenceMatch } from '../../../../proto/schema/rpc/silences.ts';
import type { Catalog } from '../../catalog/catalog.ts';

type Subject = Partial<Pick<HealthEvent, 'Node' | 'Service' | 'ServiceName' | 'Check'>>;

/**
 * Returns the one node, service, instance or check that the silence names. The text of the event has all patterns,
 * and a token that may read a node can read the event of that node. So a silence with any further pattern has no
 * subject.
 */
export function subjectOfSilence(
  catalog: Catalog,
  { node, service, check, tag, labels }: SilenceMatch,
): Subject {
  if (tag !== '' || Object.keys(labels).length > 0 || /[*?]/.test(node + service + check)) return {};
  if (check !== '') {
    const row = catalog.check(node, check);
    if (row === undefined || !['', row.serviceId, row.serviceName].includes(service)) return {};
    return { Node: node, Service: row.serviceId, ServiceName: row.serviceName, Check: check };
  }
  if (service === '') return { Node: node };
  if (node === '')
    return catalog.nodesWithService(service).length > 0 ? { Service: service, ServiceName: service } : {};
  const row = catalog.servicesOf(node).find(({ id, name }) => id === service || name === service);
  return row === undefined ? {} : { Node: node, Service: service, ServiceName: row.name };
}
