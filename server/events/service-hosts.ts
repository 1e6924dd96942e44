/** Remembers which services each host had, and when. A host's events name none, and instances move. */
import type { HealthEvent } from '../../proto/schema/event.ts';

type HostChange = Pick<HealthEvent, 'Kind' | 'Node' | 'Service' | 'ServiceName' | 'From' | 'Offset'>;

interface Stay {
  readonly instances: Set<string>;
  /** The offsets at which the service came, went, came again, and so on. */
  changes: number[];
}

export class ServiceHosts {
  readonly #stays = new Map<string, Map<string, Stay>>();

  /** Events must be added in the order of their offsets. */
  add({ Kind, Node, Service, ServiceName, From, Offset }: HostChange): void {
    // A host loses its instances without an event when it leaves, and registers them again after its return.
    if (Kind === 'node.joined' && From !== 'failed')
      for (const stay of this.#stays.get(Node)?.values() ?? []) {
        if (stay.instances.size > 0) stay.changes.push(Offset + 1);
        stay.instances.clear();
      }
    if (Node === '' || Service === '' || !/^(?:service\.|check\.changed)/.test(Kind)) return;
    const stays = this.#stays.get(Node) ?? new Map<string, Stay>();
    // The registration may have been trimmed from the log.
    const isOld = Kind !== 'service.registered';
    const stay = stays.get(ServiceName) ?? {
      instances: new Set(isOld ? [Service] : []),
      changes: isOld ? [0] : [],
    };
    this.#stays.set(Node, stays.set(ServiceName, stay));
    if (Kind === 'service.registered') stay.instances.add(Service);
    if (Kind === 'service.deregistered') stay.instances.delete(Service);
    if (stay.changes.length % 2 !== Math.min(1, stay.instances.size)) stay.changes.push(Offset);
  }

  /** `present` are the services that the host has now, of which the log may no longer have any event. */
  servicesAt(node: string, offset: number, present: readonly string[]): string[] {
    const stays = this.#stays.get(node) ?? new Map<string, Stay>();
    return [...new Set([...present, ...stays.keys()])].filter((name) => {
      const changes = stays.get(name)?.changes ?? [];
      const passed = changes.findLastIndex((each) => each <= offset) + 1;
      return passed % 2 === 1 || (passed === changes.length && present.includes(name));
    });
  }

  /** Forgets what ended before the offset `first`, and the hosts without an event since. */
  trim(first: number, hasEvents: (node: string) => boolean): void {
    for (const [node, stays] of this.#stays) {
      if (!hasEvents(node)) this.#stays.delete(node);
      for (const [name, stay] of stays) {
        stay.changes = stay.changes.filter((_, at, all) => (all[at | 1] ?? first) >= first);
        if (stay.changes.length === 0) stays.delete(name);
      }
    }
  }
}
