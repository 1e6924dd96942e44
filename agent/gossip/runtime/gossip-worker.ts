/**
 * The gossip thread. Only gossip runs in it, so the rest of the agent cannot delay the response to a probe.
 */
import { parentPort } from 'node:worker_threads';
import { assert } from '../../../proto/assert.ts';
import { type Acknowledgement, Outbox } from './flow-control.ts';
import { GossipHost } from './gossip-host.ts';
import { monitorMainThread } from './main-thread-watchdog.ts';
import type { FromThread, GossipSettings, ThreadChannel, ToThread } from './thread-messages.ts';

assert(parentPort !== null, 'this file runs in a worker thread');
const port = parentPort;

const outbox = new Outbox((message) => port.postMessage(message));
const channel: ThreadChannel<FromThread, ToThread> = {
  post: (message) => outbox.post(message),
  onMessage: (listener) => {
    port.on('message', (message: ToThread | Acknowledgement) => {
      if ('handled' in message) outbox.acknowledge(message);
      else listener(message);
    });
  },
};

port.once(
  'message',
  async ({ settings, heartbeats }: { settings: GossipSettings; heartbeats: Int32Array }) => {
    const host = await GossipHost.start(channel, settings);
    if (host === null) port.close();
    else monitorMainThread({ heartbeats, gossip: host.gossip, channel, name: settings.name });
  },
);
