/**
 * Random faults in the simulation of the whole system: those of hosts and servers, mixed with those of
 * `lasting-faults.ts`.
 */
import type { SimDisk } from '../machine/disk.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { WholeSystem } from './cluster.ts';
import type { SystemHost } from './host.ts';
import { type LastingFaultKind, LastingFaults, lastingShares } from './lasting-faults.ts';

/** Relative frequency of each kind. */
const shares = {
  stopHost: 3,
  killHost: 2,
  startHost: 4,
  restartServer: 3,
  transferLeadership: 3,
  pause: 2,
  moveHost: 1,
  renameHost: 1,
  cloneHost: 1,
  restoreDisk: 3,
  loseQuorum: 1,
  program: 3,
  reload: 1,
  ...lastingShares,
} as const;
export type SystemFaultKind = keyof typeof shares;
export const systemFaultKinds = Object.keys(shares) as readonly SystemFaultKind[];

export function isSystemFaultKind(text: string): text is SystemFaultKind {
  return Object.hasOwn(shares, text);
}

function isLasting(kind: SystemFaultKind): kind is LastingFaultKind {
  return Object.hasOwn(lastingShares, kind);
}

/** The faults of processes and hosts, with a working network. */
export const hostFaultKinds = systemFaultKinds.filter((kind) => !isLasting(kind));

/** After this time, a check result is in the journal on disk. */
const journaledMs = 1_000;
/** Maximum number of hosts, including clones. */
const hostsMax = 60;
const programPortMin = 80;
/** Each reload gives the checks of its host other labels. */
const nextTeam = new Map([
  [undefined, 'red'],
  ['red', 'blue'],
]);

export class SystemFaults {
  readonly #system: WholeSystem;
  readonly #random: SeededRandom;
  readonly #kinds: readonly SystemFaultKind[];
  /** Functions that end the current faults. */
  readonly #endings = new Set<() => void>();
  /** The hosts that lasting faults have affected since the last `heal`; null without such a fault. */
  #affected: SystemHost[] | null = null;
  /** The number of orderly stops so far. With every second stop, the host shuts down too. */
  #stops = 0;
  /** The image that `restoreDisk` uses next. */
  #image: { readonly host: SystemHost; readonly disk: SimDisk } | null = null;

  /**
   * `kinds`: injects only these kinds, so that the run of a seed stays the same when new kinds are added.
   * Default: all.
   */
  constructor(system: WholeSystem, kinds = systemFaultKinds) {
    this.#system = system;
    this.#random = system.random.fork('faults');
    this.#kinds = kinds.flatMap((kind) => Array.from({ length: shares[kind] }, () => kind));
  }

  get hasLasting(): boolean {
    return this.#affected !== null;
  }

  /** Injects a random fault, or none if that kind is not possible now. */
  inject(): void {
    if (this.#kinds.includes('restoreDisk')) this.#takeImage();
    const kind = this.#random.pick(this.#kinds);
    const text = isLasting(kind) ? this.#startLasting(kind) : this[kind]();
    if (text !== null) this.#system.note(text);
  }

  /**
   * Ends temporary faults at once. Stopped and killed hosts stay down. Returns the hosts that lasting faults
   * have affected.
   */
  heal(): SystemHost[] {
    for (const end of this.#endings) end();
    const affected = this.#affected ?? [];
    this.#affected = null;
    return affected;
  }

  /**
   * Kills the leader, or makes one of these hosts the leader: just after a repair, their member lists are
   * wrong.
   */
  changeLeader(candidates: readonly SystemHost[]): void {
    const { leader } = this.#system;
    if (leader === undefined) return;
    if (this.#random.chance(0.3) && this.#canEnd(leader) && this.#isSpare(leader))
      this.#system.note(this.#restart(leader));
    else this.#system.note(this.transferLeadership(candidates) ?? `${leader.name} stays the leader`);
  }

  /** Gives the servers something to record and to deliver. */
  failProgram(): void {
    const host = this.#pick((each) => this.#canEnd(each));
    const program = host?.programs.find(({ isUp }) => isUp);
    if (host === null || program === undefined) return;
    program.isUp = false;
    this.#system.note(`${program.name} on ${host.name} fails`);
  }

  #startLasting(kind: LastingFaultKind): string {
    const { text, hosts, repair } = new LastingFaults(this.#system, this.#random)[kind]();
    this.#affected = [...(this.#affected ?? []), ...hosts];
    // Most of them last until `heal`.
    this.#later(1_000, this.#random.pick([30_000, 1_000_000, 1_000_000]), () => {
      repair();
      this.#system.note(`repaired: ${text}`);
    });
    return text;
  }

  stopHost(): string | null {
    const host = this.#pick((each) => !each.isServer && this.#canEnd(each));
    if (host === null) return null;
    this.#stops += 1;
    if (this.#stops % 2 === 0) host.shutDown();
    else host.stop();
    return `${host.name} stops`;
  }

  killHost(): string | null {
    const host = this.#pick((each) => !each.isServer && this.#canEnd(each));
    return host === null ? null : this.#end(host);
  }

  startHost(): string | null {
    const host = this.#pick(({ isServer, host: { up } }) => !isServer && !up);
    if (host === null) return null;
    host.start();
    return `${host.name} starts`;
  }

  restartServer(): string | null {
    const server = this.#pickServer();
    return server === null ? null : this.#restart(server);
  }

  #restart(server: SystemHost): string {
    const text = this.#random.chance(0.5) ? this.#end(server) : `${server.name} stops`;
    if (server.up) server.stop();
    this.#later(500, 15_000, () => {
      // It may still be leaving.
      if (server.host.up) server.end('kill');
      server.start();
      this.#system.note(`${server.name} starts`);
    });
    return text;
  }

  transferLeadership(candidates: readonly SystemHost[] = this.#system.hosts): string | null {
    const { leader } = this.#system;
    const next = this.#pick(
      (each) => each.isServer && each.up && each.api !== null && candidates.includes(each),
    );
    if (leader === undefined || next === null || next === leader) return null;
    this.#system.transferLeadership(next);
    return `${leader.name} transfers leadership to ${next.name}`;
  }

  pause(): string | null {
    const host = this.#random.chance(0.5) ? this.#pickServer() : this.#pick((each) => this.#canEnd(each));
    if (host === null || (host.isServer && !this.#isSpare(host))) return null;
    host.pause();
    this.#later(200, this.#random.pick([2_000, 25_000]), () => {
      host.resume();
      this.#system.note(`${host.name} is resumed`);
    });
    return `${host.name} is paused`;
  }

  /** A host restarts with another address, as after a migration. */
  moveHost(): string | null {
    const host = this.#pick((each) => !each.isServer && (!each.host.up || this.#canEnd(each)));
    if (host === null) return null;
    if (host.host.up) this.#end(host);
    host.host.move(this.#system.newSite());
    host.start();
    return `${host.name} starts at ${host.host.site}`;
  }

  /** A host or server restarts with another `node_name`. */
  renameHost(): string | null {
    const host = this.#random.chance(0.3) ? this.#pickServer() : this.#pick((each) => this.#canEnd(each));
    if (host === null || (host.isServer && !this.#isSpare(host))) return null;
    const { name } = host;
    this.#end(host);
    host.rename(`${name.split('-')[0]}-${this.#system.newNumber()}`);
    host.start();
    return `${name} restarts as ${host.name}`;
  }

  /** A copy of a running host with its data directory, but with another name. */
  cloneHost(): string | null {
    const { hosts } = this.#system;
    const source = this.#pick((each) => !each.isServer && this.#canEnd(each));
    if (source === null || hosts.length >= hostsMax) return null;
    const clone = this.#system.addHost(`clone-${this.#system.newNumber()}`, false);
    clone.host.disk.copyFrom(source.host.disk);
    clone.history.hasSavedResults = true;
    clone.start();
    return `${clone.name} starts with a copy of the disk of ${source.name}`;
  }

  /**
   * A host or server returns with the disk that it had some faults ago. The same image may be restored again
   * later.
   */
  restoreDisk(): string | null {
    if (this.#image === null) return null;
    const { host, disk } = this.#image;
    if (!this.#canEnd(host) || !this.#hasNothingUnique(host)) return null;
    if (this.#random.chance(0.7)) this.#image = null;
    // Only this file knows why and for how long the host was gone, and the checkers demand both.
    host.restore(disk, /run-history/);
    host.start();
    return `${host.name} starts with an old image of its disk`;
  }

  #takeImage(): void {
    if (this.#image !== null) return;
    const host = this.#random.chance(0.6) ? this.#pickServer() : this.#pick((each) => this.#canEnd(each));
    if (host === null) return;
    this.#image = { host, disk: host.takeImage() };
    this.#system.note(`an image of the disk of ${host.name} is taken`);
  }

  /**
   * Whether the disk of this host can be lost without a loss for the cluster, so that the checkers may demand
   * everything: the servers have all changes of its agent, and all other servers have its Raft entries and
   * its term.
   */
  #hasNothingUnique(host: SystemHost): boolean {
    if (host.api!.journalLength() > 0) return false;
    const own = host.api!.raftStatus();
    return (
      !host.isServer ||
      this.#system.servers.every((other) => {
        const status = this.#canEnd(other) ? other.api!.raftStatus() : null;
        return status?.term === own!.term && status?.commit_index === own!.last_log_index;
      })
    );
  }

  /** Kills enough servers to lose the quorum. They start again later. */
  loseQuorum(): string | null {
    const { servers } = this.#system;
    const ready = servers.filter((each) => this.#canEnd(each));
    if (ready.length < servers.length) return null;
    const killed = this.#random.shuffle(ready).slice(0, Math.ceil(servers.length / 2));
    for (const server of killed) this.#end(server);
    this.#later(2_000, 40_000, () => {
      for (const server of killed) server.start();
      this.#system.note(`${killed.map(({ name }) => name).join(' and ')} start`);
    });
    return `${killed.map(({ name }) => name).join(' and ')} are killed: no quorum`;
  }

  program(): string | null {
    const host = this.#random.pick(this.#system.hosts);
    if (host.programs.length === 0) return null;
    const program = this.#random.pick(host.programs);
    program.isUp = !program.isUp;
    return `${program.name} on ${host.name} ${program.isUp ? 'starts' : 'fails'}`;
  }

  /** A program with its check is added or removed, and the agent reloads its configuration. */
  reload(): string | null {
    const host = this.#pick(({ up, api }) => up && api !== null);
    if (host === null) return null;
    const port = programPortMin + host.programs.length;
    const added = {
      name: `program-${this.#system.newNumber()}`,
      port: port + 100,
      isUp: this.#random.chance(0.7),
    };
    const removed = host.programs[0];
    const adds = removed === undefined || this.#random.chance(0.5);
    host.programs = adds ? [...host.programs, added] : host.programs.slice(1);
    for (const program of host.programs) program.team = nextTeam.get(program.team);
    if (!adds) host.history.removed(removed.name, this.#system.clock.nowMs());
    void host.reload();
    return adds ? `${added.name} is added to ${host.name}` : `${removed.name} is removed from ${host.name}`;
  }

  #end(host: SystemHost): string {
    const how = this.#random.pick(['kill', 'power'] as const);
    host.end(how);
    return `${host.name} ${how === 'kill' ? 'is killed' : 'loses power'}`;
  }

  #later(fromMs: number, toMs: number, run: () => void): void {
    const end = () => {
      if (this.#endings.delete(end)) run();
    };
    this.#endings.add(end);
    this.#system.clock.after(this.#random.between(fromMs, toMs), end);
  }

  #pick(fits: (host: SystemHost) => boolean): SystemHost | null {
    const fitting = this.#system.hosts.filter(fits);
    return fitting.length === 0 ? null : this.#random.pick(fitting);
  }

  /** A server that can fail without loss of the quorum. */
  #pickServer(): SystemHost | null {
    return this.#pick((each) => each.isServer && this.#canEnd(each) && this.#isSpare(each));
  }

  #isSpare(server: SystemHost): boolean {
    const { servers } = this.#system;
    const others = servers.filter(
      (each) => each !== server && each.up && each.host.running && each.api !== null,
    );
    return others.length > servers.length / 2;
  }

  /** Whether the host runs and its latest check results are on disk. */
  #canEnd({ host, up, api, history }: SystemHost): boolean {
    return (
      up &&
      host.running &&
      !host.disk.isFull &&
      host.disk.slowFlushMs === 0 &&
      api !== null &&
      this.#system.clock.nowMs() - history.changedMs >= journaledMs
    );
  }
}
