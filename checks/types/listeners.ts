/**
 * Warns when connections wait at a TCP port or a Unix socket, because the program does not accept them. A `tcp`
 * check passes then, since the kernel completes the handshake. This check opens no connection.
 */
import { messageOf } from '../../proto/errors.ts';
import type { CheckMemory, HostFacts, Listener } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { durationText } from '../../proto/time/duration.ts';
import { socketDetails, unitOf, whyNotAccepted } from '../listeners/owners.ts';
import { longestWaitMs, type Queue, waitingMin, waitsTooLong, withSample } from '../listeners/queue.ts';
import type { Sandbox } from '../script/sandbox.ts';
import { type CheckResult, type CheckType, type ItemResult, passing, warning } from './check-type.ts';
import { foundItems, selectorOf } from './items.ts';

interface Ports {
  readonly facts: Pick<HostFacts, 'listeners' | 'waitingClients' | 'processes'>;
  readonly sandbox: Sandbox;
  readonly clock: Pick<Clock, 'nowMs'>;
}

export function listenersCheck(ports: Ports): CheckType<SpecOf<'listeners'>> {
  const { facts, sandbox, clock } = ports;
  /** The queues that are not empty, by the memory of their check and by inode. They are not worth saving. */
  const queuesOf = new WeakMap<CheckMemory, Map<string, Queue>>();
  return {
    async run({ pattern }, context) {
      const isSelected = selectorOf(pattern);
      let listeners: Listener[];
      try {
        listeners = (await facts.listeners()).filter(({ name }) => isSelected(name));
      } catch (error) {
        return warning(`This check needs /proc/net of Linux: ${messageOf(error)}`, { cannotCheck: true });
      }
      const isLong = ({ name, waiting }: Listener) => waiting >= waitingMin && isPort(name);
      const clients = listeners.some(isLong) ? await facts.waitingClients() : undefined;
      const { memory = new Map() } = context;
      const [before, queues] = [queuesOf.get(memory), new Map<string, Queue>()];
      queuesOf.set(memory, queues);
      const nowMs = clock.nowMs();
      let details: ReturnType<typeof socketDetails> | undefined;

      async function judge(listener: Listener): Promise<CheckResult> {
        const { name, inode, waiting } = listener;
        const queue = withSample(before?.get(inode), waiting, clients?.get(name) ?? [], nowMs);
        queues.set(inode, queue);
        // Start `ss` only for a queue that would fail with some limit.
        if (!waitsTooLong(queue, 0, nowMs)) {
          // A recovery quotes this output a minute later, when the number is out of date.
          if (queue.hasShrunk) return passing(`Connections are accepted at ${placeOf(name)}`);
          return passing(describe(listener), { isInconclusive: waiting >= waitingMin });
        }
        details ??= socketDetails(sandbox, context);
        const { limit = Number.POSITIVE_INFINITY, cgroup } = (await details).get(inode) ?? {};
        const unit = unitOf(cgroup);
        const output = describe(listener, unit);
        if (unit !== undefined && !isSelected(name, unit, unit.replace(/\.service$/, '')))
          return passing(output);
        if (!waitsTooLong(queue, limit, nowMs)) return passing(output, { isInconclusive: true });
        const excuse = await whyNotAccepted(listener, cgroup, ports, context);
        if (excuse !== null) return passing(`${output}. ${excuse}`, { isInconclusive: true });
        const waitMs = longestWaitMs(queue, nowMs);
        const oldest =
          waitMs === null ? '' : `. The oldest has waited for at least ${durationText(waitMs, 'cut')}`;
        return warning(`${output}${oldest}${waiting > limit ? '. No more fit into the queue' : ''}`);
      }

      // A port has one socket for each address, and with SO_REUSEPORT one for each worker. The worst counts.
      const items = new Map<string, ItemResult>();
      for (const listener of listeners.toSorted((one, other) => other.waiting - one.waiting)) {
        const { name, waiting } = listener;
        const result = waiting === 0 ? passing(describe(listener)) : await judge(listener);
        const known = items.get(name);
        if (known === undefined || (known.status === 'passing' && result.status !== 'passing'))
          items.set(name, { name, ...result });
      }
      return foundItems('listener', [...items.values()]);
    },
  };
}

function isPort(name: string): boolean {
  return /^\d+$/.test(name);
}

function placeOf(name: string): string {
  return isPort(name) ? `port ${name}` : name;
}

function describe({ name, waiting }: Listener, unit?: string): string {
  const count = ['No connection waits', '1 connection waits'][waiting] ?? `${waiting} connections wait`;
  return `${count} at ${placeOf(name)}${unit === undefined ? '' : ` (${unit})`}`;
}
