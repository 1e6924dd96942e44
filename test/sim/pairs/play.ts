/** Plays a history on real agents and servers in virtual time, with default settings and no routes. */
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import type { CallMethod, ParamsOf } from '../../../proto/rpc/rpc.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import {
  type Action,
  type Failure,
  type History,
  nameOf,
  type Quiet,
  type Recorded,
  Refusals,
  type Told,
} from '../model/history.ts';
import { RemoteCluster } from '../remote/cluster.ts';
import { apply, callLeader } from '../system/applying.ts';
import { joinEnrolled } from '../system/enrollment.ts';
import type { SystemHost } from '../system/host.ts';
import { isMachine, type Thing } from './fleet.ts';

// Virtual time does not wait for `import()`.
await Promise.all((['http', 'icmp'] as const).map((type) => checkTypes({} as CheckHost).load(type)));

/** What DNS returns for services and targets. */
const address = '192.0.2.1';
const chats = ['ops', 'shop'].map((name) => ({
  name,
  type: 'slack',
  url: `https://chat.example.com/${name}`,
  default: name === 'ops',
}));

export class Play {
  readonly cluster: RemoteCluster;
  readonly refusals: Refusals;
  readonly #history: History;
  readonly #things: readonly Thing[];
  #startMs = Number.POSITIVE_INFINITY;

  private constructor(cluster: RemoteCluster, history: History) {
    this.cluster = cluster;
    this.#history = history;
    this.refusals = new Refusals(history);
    this.#things = history.fleet.groups.flat();
  }

  /** Starts nothing, so that the caller can first change the hosts. `serverFile` has further keys for the servers. */
  static async create(seed: string, history: History, serverFile: object = {}): Promise<Play> {
    const cluster = await RemoteCluster.create({
      seed,
      servers: history.fleet.servers,
      serverFile: {
        notify: { routes: undefined, ...(history.teams && { receivers: chats }) },
        ...serverFile,
      },
    });
    const play = new Play(cluster, history);
    const accepting = cluster.observer.receiver.bind(cluster.observer);
    cluster.observer.receiver = (name, clock) => ({
      name,
      send: async (notification, signal) => {
        return play.refusals.refuses(name, play.nowS, notification.alerts)
          ? { kind: 'retry', reason: 'HTTP 404' }
          : accepting(name, clock).send(notification, signal);
      },
    });
    return play;
  }

  get nowS(): number {
    return (this.cluster.system.clock.nowMs() - this.#startMs) / 1_000;
  }

  runUntil(atS: number): Promise<void> {
    return this.cluster.run((atS - this.nowS) * 1_000);
  }

  told(): Told[] {
    return this.cluster.observer.messages.flatMap(({ atMs, receiver, kind, title, text, alerts }) =>
      alerts.map(({ node, check, service, status }) => {
        const own = this.#things.find((each) => each.node === node && checkIdOf(each) === check);
        const name = nameOf(own, { node, check, service }, title);
        return { atS: (atMs - this.#startMs) / 1_000, receiver, name, kind, status, title, text };
      }),
    );
  }

  /** Reads the uptime history of the websites. */
  async recorded(): Promise<Recorded[]> {
    const { system } = this.cluster;
    const startWallMs = system.clock.wallMs() - this.nowS * 1_000;
    const all: Recorded[] = [];
    for (const { name } of this.#things.filter(({ kind }) => kind === 'website')) {
      const query = { kind: 'node', name, sinceWallMs: 0, dayStartsWallMs: [] } as const;
      for (const { fromWallMs, status } of (await callLeader(system, 'availability.read', query)).spans)
        all.push({ name, fromS: (fromWallMs - startWallMs) / 1_000, status });
    }
    return all;
  }

  /** Resolves at the second 0 of the history. */
  async start(): Promise<void> {
    const { cluster } = this;
    const { system } = cluster;
    const ofKind = (...kinds: Array<Thing['kind']>) =>
      this.#things.filter(({ kind }) => kinds.includes(kind));
    const remotes = ofKind('remote host', 'site');
    for (const name of new Set(ofKind('host', 'check', 'service').map(({ node }) => node)))
      if (!remotes.map(hostNameOf).includes(name)) system.addHost(name, false);
    const newHost = system.newHost.bind(system);
    system.newHost = (name, isServer) => this.#connect(newHost(name, isServer));
    for (const host of system.hosts) this.#connect(host);
    const fileOf = (name: string) => {
      const own = (kind: Thing['kind']) =>
        ofKind(kind).filter(({ node, alsoOn }) => node === name || alsoOn?.name === name);
      return {
        checks: own('check').map((each) => this.#checkOf(each)),
        services: own('service').map((each) => ({ name: each.name, address, checks: [this.#checkOf(each)] })),
      };
    };
    await cluster.start(({ name }) => fileOf(name));
    for (const each of remotes) {
      const name = hostNameOf(each);
      const options = {
        file: fileOf(name),
        services: ['*'],
        ...(each.kind === 'site' && { site: each.name }),
      };
      const [host] = await cluster.enroll({ [name]: options });
      host!.programs = [];
      host!.start();
    }
    await cluster.run(5_000);
    const receiversOf = (each: Thing) =>
      this.#history.teams?.ofShop.includes(each) && { receivers: ['shop', '!ops'] };
    await apply(system, {
      targets: ofKind('website', 'ping').map((each) => {
        const { depends_on, ...check } = this.#checkOf(each);
        const from = each.on?.kind === 'site' ? { site: each.on.name } : { select: { node: each.on?.name } };
        return {
          name: each.name,
          address,
          checks: [check],
          depends_on,
          ...receiversOf(each),
          ...(each.kind === 'website' && each.on && { from }),
        };
      }),
      cron_jobs: ofKind('job').map((each) => ({
        name: each.name,
        every: '30s',
        grace: '20s',
        ...dependsOn(each),
        ...receiversOf(each),
      })),
    });
    // The history begins at a whole minute, as closing hours do, and after the start periods.
    this.#startMs = (Math.ceil(system.clock.nowMs() / 60_000) + 1) * 60_000;
    for (const [name, secret] of (await callLeader(system, 'cron.secrets', {})).secrets)
      this.#runJob(ofKind('job').find((each) => each.name === name)!, secret);
    for (const failure of this.#history.failures) if (isMachine(failure.thing)) this.#planPower(failure);
    for (const quiet of this.#history.quiets) this.#planQuiet(quiet);
    for (const action of this.#history.actions) this.#at(action.atS, () => this.#act(action));
    await this.runUntil(0);
  }

  #at(atS: number, run: () => void): void {
    this.cluster.system.clock.after((atS - this.nowS) * 1_000, run);
  }

  #failureOf(thing: Thing | undefined): Failure | undefined {
    const { nowS } = this;
    return this.#history.failures.find(
      (each) => each.thing === thing && each.fromS <= nowS && nowS < each.toS,
    );
  }

  #checkOf(each: Thing) {
    const host = each.isLoopback ? 'localhost:3000' : 'example.com';
    const type =
      each.kind === 'ping'
        ? { icmp: this.cluster.host(each.on!.name).host.site }
        : { http: `http://${host}/${each.name}` };
    return { id: each.name, ...type, interval: `${each.intervalS}s`, ...dependsOn(each) };
  }

  /** Lets the real `http` and `icmp` checks of a host see what the history says at that moment. */
  #connect(host: SystemHost): SystemHost {
    let requests = 0;
    const answerOf = (each: Thing) => {
      const isUnreachable = each.isLoopback
        ? host.name !== 's1'
        : each.kind === 'ping' && this.#failureOf(each.on);
      const how = this.#failureOf(each)?.how;
      if (how === 'gives no answer') return null;
      if (how === 'fails in part') return ++requests % 2 === 0 ? 502 : 200;
      if (isUnreachable || (how && how !== 'has no host')) return 502;
      return this.nowS >= 0 && this.#history.warnings.includes(each) ? 429 : 200;
    };
    const ports = (process: VirtualProcess) => {
      const ask = (isIt: (each: Thing) => boolean) =>
        new Promise<number | null>(
          (resolve) => void process.after(5, () => resolve(answerOf(this.#things.find(isIt)!))),
        );
      const request = async ({ url }: { url: string }) => {
        const status = await ask(({ name }) => url.endsWith(`/${name}`));
        if (status === null) throw new NetworkError('EHOSTUNREACH', 'connect: no route to host');
        return { status, statusText: '', headers: {}, body: new Uint8Array(), certificate: null };
      };
      const run = async ({ args }: { args: string[] }) => {
        const status = await ask(
          ({ kind, on }) => kind === 'ping' && this.cluster.host(on!.name).host.site === args.at(-1),
        );
        return {
          ok: true,
          result: { output: Buffer.from(status === 502 ? '1 transmitted' : 'time=5 ms'), durationMs: 5 },
        };
      };
      return { http: { request }, sandbox: { run, killOrphans: async () => {}, stop: async () => {} } };
    };
    host.programs = [];
    host.checkPorts = ports as unknown as SystemHost['checkPorts'];
    return host;
  }

  /** A job runs at its interval, and somebody runs it at once after a repair. */
  #runJob(job: Thing, secret: string): void {
    const { clock, servers } = this.cluster.system;
    const report = () => {
      const host = job.on ? this.cluster.host(hostNameOf(job.on)) : servers.find(({ up, api }) => up && api);
      const how = this.#failureOf(job)?.how;
      if (how === 'does not run' || !host?.up) return;
      const signal = how === undefined ? 'success' : 'fail';
      host.api?.cronReports.submit({ secret, body: '', runId: '', isPost: false, signal }).catch(() => {});
    };
    const repeat = () => {
      report();
      clock.after(job.intervalS * 1_000, repeat);
    };
    repeat();
    for (const { thing, toS } of this.#history.failures) if (thing === job) this.#at(toS + 0.1, report);
  }

  #planPower({ thing, how, fromS, toS }: Failure): void {
    const host = this.cluster.host(hostNameOf(thing));
    this.#at(fromS, () => (how === 'is shut down' ? host.shutDown() : host.end('power')));
    this.#at(toS, () => host.start());
  }

  #planQuiet({ thing, way, fromS, toS, isEndedByHand }: Quiet): void {
    const { kind, name, node } = thing;
    const durationMs = (toS - fromS + (isEndedByHand ? 3_600 : 0)) * 1_000;
    if (way === 'maintenance mode' || way === 'pause') {
      const mode = { node, service: kind === 'service' ? name : '', reason: 'work' };
      const limit = way === 'pause' ? {} : { durationMs };
      this.#at(fromS, () => this.#call('agent.maintenance', { ...mode, enable: true, ...limit }));
      if (isEndedByHand) this.#at(toS, () => this.#call('agent.maintenance', { ...mode, enable: false }));
      return;
    }
    const id = `${name}-${fromS}`.replace(/\W/g, '-');
    const match = {
      node,
      service: kind === 'service' ? name : '',
      check: kind === 'check' ? name : '',
      tag: '',
      labels: {},
    };
    const start = new Date(this.cluster.system.clock.wallMs() + (fromS - this.nowS) * 1_000 + 500);
    const daily = {
      cron: `${start.getUTCMinutes()} ${start.getUTCHours()} * * *`,
      timezone: 'UTC',
      endWallMs: null,
    };
    const silence = {
      ...{ id, by: 'ann', reason: 'work', startWallMs: null, durationMs },
      match: kind === 'site' ? { ...match, node: '', labels: { site: name } } : match,
      recurring: way === 'closing hours' ? daily : null,
    };
    this.#at(way === 'closing hours' ? 0 : fromS, () =>
      this.#call('silence.put', { silence, isMaintenance: way !== 'silence' }),
    );
    if (isEndedByHand) this.#at(toS, () => this.#call('silence.remove', { id }));
  }

  #act(action: Action): void {
    const { system } = this.cluster;
    const { leader } = system;
    if (action.what === 'is acknowledged') {
      const problem = { incident: '', node: action.thing.node, check: checkIdOf(action.thing) };
      this.#call('notify.acknowledge', { ...problem, by: 'ann', signature: null });
    } else if (action.what === 'a host joins') void joinEnrolled(system, `new-${system.newNumber()}`);
    else if (action.what === 'the leader hands over')
      system.transferLeadership(system.servers.find((each) => each !== leader)!);
    else if (leader !== undefined) {
      if (action.what === 'the leader restarts') leader.stop();
      else leader.end('kill');
      const restart = () => (leader.host.up ? system.clock.after(1_000, restart) : leader.start());
      system.clock.after(2_000, restart);
    }
  }

  #call<M extends CallMethod>(method: M, params: ParamsOf<M>): void {
    const { system } = this.cluster;
    const server = system.leader ?? system.servers.find(({ up, api }) => up && api);
    server?.api?.rpc.call(method, params as never).catch((error) => system.noteBug(method, error));
  }
}

function hostNameOf({ kind, name }: Thing): string {
  return kind === 'site' ? `${name}-till` : name;
}

export function checkIdOf(each: Thing): string {
  return isMachine(each) ? '' : each.kind === 'job' ? 'run' : each.name;
}

export function dependsOn({ dependsOn: parent }: Thing): { depends_on?: object[] } {
  if (parent === undefined) return {};
  const { kind, name, node } = parent;
  return {
    depends_on: [
      kind === 'service' ? { service: name } : kind === 'check' ? { node, check: name } : { node },
    ],
  };
}
