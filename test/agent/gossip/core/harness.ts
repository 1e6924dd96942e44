/**
 * The core objects of one agent with virtual time and seeded randomness; everything that is sent is recorded.
 */
import { type GossipConfig, gossipProfiles } from '../../../../agent/gossip/core/config.ts';
import type { GossipCore } from '../../../../agent/gossip/core/gossip-core.ts';
import type { GossipEvent } from '../../../../agent/gossip/core/gossip-event.ts';
import { Keyring } from '../../../../agent/gossip/core/keyring.ts';
import type { MemberRecord } from '../../../../agent/gossip/core/members/node-records.ts';
import type { StreamReader } from '../../../../agent/gossip/core/stream-transport.ts';
import { makeCore } from '../../../../agent/gossip/core/wiring.ts';
import { labelOf } from '../../../../proto/gossip/label.ts';
import type { Alive, PacketMessage, StreamMessage } from '../../../../proto/gossip/messages.ts';
import { decodePacket } from '../../../../proto/gossip/packet.ts';
import { encodeTags } from '../../../../proto/gossip/serf/tags.ts';
import { encodeStream, StreamDecoder } from '../../../../proto/gossip/stream.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

export const vsn = Uint8Array.of(1, 5, 2, 2, 5, 5);

export interface Sent {
  readonly to: string;
  readonly messages: readonly PacketMessage[];
}

export interface SentRequest {
  readonly to: string;
  readonly message: StreamMessage;
  readonly timeoutMs: number;
  readonly reader: StreamReader | null;
  respond(message: StreamMessage): void;
}

export interface Harness {
  readonly clock: VirtualClock;
  readonly core: GossipCore;
  readonly keyring: Keyring;
  readonly sent: Sent[];
  readonly requests: SentRequest[];
  readonly events: GossipEvent[];
  /** Removes and returns the messages that were sent to a member. */
  takeSent(name: string): PacketMessage[];
  /** Adds an alive member to both member lists. */
  addMember(name: string, options?: { incarnation?: number; tags?: Record<string, string> }): MemberRecord;
}

export interface HarnessOptions {
  readonly config?: Partial<GossipConfig>;
  readonly keys?: readonly Uint8Array[];
  readonly label?: string;
  readonly onQueued?: () => void;
}

export function setup(options: HarnessOptions = {}): Harness {
  const clock = new VirtualClock();
  const sent: Sent[] = [];
  const requests: SentRequest[] = [];
  const events: GossipEvent[] = [];
  const label = options.label ?? '';
  const keyring = new Keyring(options.keys ?? []);
  const opening = () => ({ label: labelOf(label), keys: keyring.keys });
  const core: GossipCore = makeCore(
    {
      name: 'me',
      advertise: { host: '10.0.0.1', port: 8301 },
      tags: { id: 'my-id', rc_gossip: '1' },
      config: { ...gossipProfiles.lan, ...options.config },
      label,
      keyring,
      clock,
      random: new SeededRandom('stage'),
      send: (to, packet) =>
        sent.push({ to: named(core, to), messages: decodePacket(packet, opening()).messages }),
      streams: {
        exchange: (to, request, timeoutMs, reader) => {
          const progress = new StreamDecoder('client', opening()).push(request);
          if (progress.state !== 'complete') throw new Error(`sent a stream that is ${progress.state}`);
          const settings = { sender: 'server' as const, label: opening().label, compress: false, seal: null };
          requests.push({
            to: named(core, to),
            message: progress.message,
            timeoutMs,
            reader,
            respond: (message) => reader?.receive(encodeStream(message, settings)),
          });
        },
      },
      onEvent: (event) => events.push(event),
    },
    options.onQueued ?? (() => {}),
  );
  core.localNode.incarnation = 1;
  core.members.setAlive(core.localNode.record, 1, 0);
  core.serfMembers.setStatus(core.localNode.number, 'alive');
  return {
    clock,
    core,
    keyring,
    sent,
    requests,
    events,
    takeSent: (name) => {
      const messages = sent.filter(({ to }) => to === name).flatMap((each) => each.messages);
      sent.splice(0, sent.length, ...sent.filter(({ to }) => to !== name));
      return messages;
    },
    addMember: (name, how = {}) => {
      const record = core.records.intern(aliveOf(name, how))!;
      core.members.setAlive(record, how.incarnation ?? 1, core.timers.nowMs());
      core.serfMembers.setStatus(record.number, 'alive');
      return record;
    },
  };
}

const hostByName = new Map<string, number>();

/** An alive message; each name has its own address. */
export function aliveOf(
  name: string,
  how: { incarnation?: number; tags?: Record<string, string>; host?: number } = {},
): Alive {
  if (!hostByName.has(name)) hostByName.set(name, hostByName.size + 2);
  return {
    type: 'alive',
    node: name,
    incarnation: how.incarnation ?? 1,
    addr: Uint8Array.of(10, 0, 1, how.host ?? hostByName.get(name)!),
    port: 8301,
    meta: encodeTags(new Map(Object.entries(how.tags ?? { id: `id-of-${name}` }))),
    vsn,
  };
}

export function suspectOf(node: string, from: string, incarnation = 1) {
  return { type: 'suspect' as const, node, from, incarnation };
}

export function deadOf(node: string, from: string, incarnation = 1) {
  return { type: 'dead' as const, node, from, incarnation };
}

function named(core: GossipCore, to: Endpoint): string {
  const number = [...core.members.order].find((other) => {
    const { endpoint } = core.members.record(other);
    return endpoint.host === to.host && endpoint.port === to.port;
  });
  return number === undefined ? `${to.host}:${to.port}` : core.members.record(number).name;
}
