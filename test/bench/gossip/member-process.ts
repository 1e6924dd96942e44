/**
 * A process with many members of the benchmark. Each runs the gossip runtime of an agent with default
 * settings and its own sockets, but all share one thread. The process ends with its parent.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { type GossipMembership, startGossip } from '../../../agent/gossip/runtime/gossip-client.ts';
import { memberName, memberNumber, memberTags, type Observation } from '../../sim/gossip/mass-changes.ts';
import { gossipPort } from '../support/gossip-cluster.ts';
import { memberAddress, type ProcessDelays } from './real-members.ts';

export type Request = { readonly start: number } | 'delays';
export type Report =
  | 'ready'
  | { readonly started: number }
  | { readonly observations: readonly Observation[] }
  | { readonly delays: ProcessDelays };

const reportEveryMs = 50;
const resolutionMs = 10;

const report = (message: Report) => process.send!(message);
const members: GossipMembership[] = [];
const observations: Observation[] = [];
const loopDelay = monitorEventLoopDelay({ resolution: resolutionMs });

async function start(member: number): Promise<void> {
  const gossip = await startGossip({
    name: memberName(member),
    bind: { host: memberAddress(member), port: gossipPort },
    tags: memberTags(member),
    inProcess: true,
  });
  members.push(gossip);
  gossip.onChange(({ member: { name, state } }) => {
    const subject = memberNumber(name);
    observations.push({ observer: member, subject, isAlive: state !== 'failed', atMs: Date.now() });
  });
  if (member > 0) {
    const [failure] = (await gossip.join([memberAddress(0)])).failures;
    if (failure !== undefined) throw new Error(`${memberName(member)} cannot join: ${failure.message}`);
  }
  report({ started: member });
}

async function reportDelays(): Promise<void> {
  // The histogram holds the whole time between two ticks of its timer, in nanoseconds.
  const [p99Ms = 0, maxMs = 0] = [loopDelay.percentile(99), loopDelay.max].map((ns) =>
    Math.max(0, ns / 1e6 - resolutionMs),
  );
  loopDelay.reset();
  const stats = await Promise.all(members.map((member) => member.stats()));
  report({ delays: { p99Ms, maxMs, healthScores: stats.map((one) => one.health_score!) } });
}

loopDelay.enable();
setInterval(() => {
  if (observations.length > 0) report({ observations: observations.splice(0) });
}, reportEveryMs);
process.on(
  'message',
  (request: Request) => void (request === 'delays' ? reportDelays() : start(request.start)),
);
process.on('disconnect', () => process.exit());
report('ready');
