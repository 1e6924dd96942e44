/** Names one instance of a service, so that several instances on one host can be told apart. */
import { beginningOf, endOf } from '../text/shorten.ts';

/** Nomad's ids are longer. They begin with the id of the allocation, and end with the name of the port. */
const idLengthMax = 40;

/** Returns `shop-2`, or `shop/blue` if the id does not name its service. */
export function instanceName(serviceName: string, id: string): string {
  const shown = id.length > idLengthMax ? `${beginningOf(id, 20)}…${endOf(id, 16)}` : id;
  if (id === '' || id === serviceName) return serviceName;
  return shown.includes(serviceName) ? shown : `${serviceName}/${shown}`;
}

/** Adds the instance to the name of a check or host, if its id says more than the name of its service. */
export function withInstance(name: string, serviceName: string, id: string): string {
  const isNamed = id === serviceName || name.split(/[\s'"()]/).includes(id);
  return id === '' || isNamed ? name : `${name} (${instanceName(serviceName, id)})`;
}
