/**
 * Faults of the network: packet loss and delay, partitions, and a leader that is paused during a partition.
 */
import { randomLinkQuality } from '../configuration.ts';
import type { RaftServer } from '../server.ts';
import type { FaultTools } from './faults.ts';

export function injectNetworkFault(tools: FaultTools, name: 'linkQuality' | 'partition'): string | null {
  if (name === 'linkQuality') return changeLinkQuality(tools);
  const forms = [split, split, isolate, isolate, isolate, cutOneDirection, bridge, flap];
  return tools.random.pick(forms)(tools);
}

function changeLinkQuality({ cluster, random, later }: FaultTools): string {
  const { network, configuration } = cluster;
  network.linkQuality = randomLinkQuality(random, random.pick([0.3, 1, 3]));
  later(1_000, 15_000, () => {
    network.linkQuality = configuration.linkQuality;
  });
  const { lossShare, delayMaxMs } = network.linkQuality;
  return `${Math.round(lossShare * 100)} % packet loss, delay up to ${Math.round(delayMaxMs)} ms`;
}

/** Splits all hosts into groups that cannot reach each other. */
function split({ cluster, random, later }: FaultTools): string {
  const { network, servers } = cluster;
  const groups: string[][] = Array.from({ length: random.int(2, 4) }, () => []);
  for (const site of cluster.system.sites) random.pick(groups).push(site);
  network.partition(groups);
  later(200, 12_000, () => network.heal());
  const named = groups.map((sites) => namesOn(servers, sites)).filter((names) => names !== '');
  return `partitions: ${named.join(' | ')}`;
}

/** Cuts one server, often the leader, off from the other servers, and sometimes from all hosts. */
function isolate(tools: FaultTools): string {
  const { cluster, random, later } = tools;
  const { network, servers, leader } = cluster;
  const isolated = leader !== undefined && random.chance(0.7) ? leader : random.pick(servers);
  const fromAll = random.chance(0.5);
  const others = fromAll ? cluster.system.sites : servers.map(({ host }) => host.site);
  for (const site of others) {
    if (site === isolated.host.site) continue;
    network.cut(site, isolated.host.site);
    network.cut(isolated.host.site, site);
  }
  if (!fromAll && random.chance(0.3)) sendManyRequests(tools, isolated, 10);
  later(200, 12_000, () => network.heal());
  return `${isolated.name} is cut off from ${fromAll ? 'all hosts' : 'the other servers'}`;
}

/**
 * Cuts the leader off from the other servers and makes it believe that less time has passed: it is paused
 * until shortly before the partition ends, or its clock is slow. Clients still reach it and send many
 * requests: it must not answer reads with old values.
 */
export function isolatePausedLeader(tools: FaultTools): string | null {
  const { cluster, random, later } = tools;
  const { network, servers, leader, configuration } = cluster;
  if (leader === undefined || !leader.host.running) return null;
  const { host } = leader;
  for (const { host: other } of servers) {
    if (other === host) continue;
    network.cut(other.site, host.site);
    network.cut(host.site, other.site);
  }
  if (random.chance(0.4)) {
    // Together with the drift of the other clocks, this is the error that leases must tolerate.
    host.setClockSpeed(configuration.clockDrift > 0.1 ? 0.9 : 0.7);
    sendManyRequests(tools, leader, 20);
    later(1_000, 2_500, () => {
      network.heal();
      host.setClockSpeed(1);
    });
    return `${leader.name} is cut off from the servers, and its clock is slow`;
  }
  host.pause();
  later(1_000, random.pick([2_000, 4_000, 6_000]), () => {
    host.resume();
    cluster.note(`${leader.name} is resumed`);
    sendManyRequests(tools, leader, 10);
    later(50, 1_500, () => network.heal());
  });
  return `${leader.name} is paused and cut off from the servers`;
}

/** Sends this number of requests, one after the other. */
function sendManyRequests({ cluster, random, later }: FaultTools, { host }: RaftServer, count: number): void {
  const next = (left: number) => {
    if (left === 0 || cluster.clients.length === 0) return;
    random.pick(cluster.clients).sendTo(host.site);
    later(0, 200, () => next(left - 1));
  };
  next(count);
}

function cutOneDirection({ cluster, random, later }: FaultTools): string {
  const { network, servers, leader } = cluster;
  const one = leader !== undefined && random.chance(0.5) ? leader : random.pick(servers);
  const others = random.shuffle(servers.filter((server) => server !== one));
  const cut = others.slice(0, random.int(1, others.length + 1));
  const inbound = random.chance(0.5);
  for (const { host } of cut) {
    if (inbound) network.cut(host.site, one.host.site);
    else network.cut(one.host.site, host.site);
  }
  later(200, 12_000, () => network.heal());
  return `${one.name} ${inbound ? 'receives nothing from' : 'cannot send to'} ${namesOf(cut)}`;
}

/** Two groups that cannot reach each other, and one server that reaches both. */
function bridge({ cluster, random, later }: FaultTools): string | null {
  const { network, servers } = cluster;
  const [between, ...others] = random.shuffle(servers);
  if (between === undefined || others.length < 2) return null;
  const left = others.slice(0, Math.floor(others.length / 2));
  const right = others.slice(left.length);
  for (const a of left) {
    for (const b of right) {
      network.cut(a.host.site, b.host.site);
      network.cut(b.host.site, a.host.site);
    }
  }
  later(200, 12_000, () => network.heal());
  return `${between.name} connects the partitions ${namesOf(left)} and ${namesOf(right)}`;
}

/** Messages to one server are blocked and unblocked several times. */
function flap(tools: FaultTools): string {
  const { cluster, random, later } = tools;
  const { network } = cluster;
  const one = random.pick(cluster.servers);
  const block = (left: number) => {
    for (const { host } of cluster.servers) {
      if (host.site !== one.host.site) network.cut(host.site, one.host.site);
    }
    later(50, 1_500, () => {
      network.heal();
      if (left > 0) later(50, 1_500, () => block(left - 1));
    });
  };
  block(random.int(2, 6));
  return `messages to ${one.name} are blocked several times`;
}

function namesOf(servers: readonly RaftServer[]): string {
  return servers.map(({ name }) => name).join(' ');
}

function namesOn(servers: readonly RaftServer[], sites: readonly string[]): string {
  return namesOf(servers.filter(({ host }) => sites.includes(host.site)));
}
