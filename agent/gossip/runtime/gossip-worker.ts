/**
 * The gossip thread. Only gossip runs in it, so the rest of the agent cannot delay the response to a probe.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../../proto/assert.ts';
import { type Acknowledgement, Outbox } from './flow-control.ts';
import { GossipHost } from './gossip-host.ts';
import { monitorMainThread } from './main-thread-watchdog.ts';
import type { FromThread, GossipSettings, ThreadChannel, ToThread } from './thread-messages.ts';

const { settings, heartbeats } = workerData as { settings: GossipSettings; heartbeats: Int32Array };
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

// No top-level `await`, because this file is bundled as CommonJS, which starts faster.
void GossipHost.start(channel, settings).then((host) => {
  if (host === null) port.close();
  else monitorMainThread({ heartbeats, gossip: host.gossip, channel, name: settings.name });
});
