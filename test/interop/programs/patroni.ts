/** Patroni and its PostgreSQL, with Patroni's default timing and synchronous replication. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { chmod, chown, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { type TestAgent, until } from '../../e2e/agents.ts';
import { freePort } from '../../ports.ts';
import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import { PeerProcess, tryFetch } from './peer-process.ts';

export const patroniLock = 'service/db/leader';

/** PostgreSQL refuses to run as root. */
function user(): { uid: number; gid: number } {
  const name = process.getuid!() === 0 ? ['nobody'] : [];
  const id = (flag: string) => Number(execFileSync('id', [flag, ...name], { encoding: 'utf8' }));
  return { uid: id('-u'), gid: id('-g') };
}

/** Debian has the programs of PostgreSQL outside of PATH. */
function programFolder(): string {
  return `/usr/lib/postgresql/${readdirSync('/usr/lib/postgresql').at(-1)}/bin`;
}

export class Patroni implements Instance {
  readonly agent: TestAgent;
  process: PeerProcess | undefined;
  readonly #folder: string;
  readonly #apiPort: number;
  readonly #port: number;

  private constructor(agent: TestAgent, folder: string, apiPort: number, port: number) {
    this.agent = agent;
    this.#folder = folder;
    this.#apiPort = apiPort;
    this.#port = port;
  }

  /**
   * One instance for each client agent. They are not yet started. `consul` has more keys for that section.
   */
  static async create(cluster: Cluster, consul: object = {}): Promise<Patroni[]> {
    const { uid, gid } = user();
    await chmod(cluster.fleet.folder, 0o711);
    const instances = [];
    for (const agent of cluster.clients) {
      const folder = join(cluster.fleet.folder, `patroni-${agent.name}`);
      await mkdir(folder);
      await chown(folder, uid, gid);
      const instance = new Patroni(agent, folder, await freePort(), await freePort());
      await writeFile(join(folder, 'patroni.yml'), JSON.stringify(instance.#config(consul)), { mode: 0o644 });
      instances.push(instance);
    }
    return instances;
  }

  async start(): Promise<void> {
    const process = new PeerProcess('patroni', ['patroni.yml'], {
      ...user(),
      cwd: this.#folder,
      env: { HOME: this.#folder },
    });
    this.process = process;
    await until('PostgreSQL accepts connections', async () => {
      if (!process.running) throw new Error(`Patroni has exited: ${process.output}`);
      return (await this.#sql('select 1')) === '1';
    });
  }

  async kill(): Promise<void> {
    const patroni = this.process?.end();
    const pidFile = () => readFile(join(this.#folder, 'data/postmaster.pid'), 'utf8').catch(() => '');
    const pid = Number.parseInt(await pidFile(), 10);
    // The immediate shutdown: unlike SIGKILL, it also ends the children.
    if (pid > 0) process.kill(pid, 'SIGQUIT');
    await until('PostgreSQL has exited', async () => (await pidFile()) === '');
    await patroni;
  }

  async handOver(): Promise<void> {
    const body = JSON.stringify({ leader: this.agent.name });
    const response = await fetch(`http://127.0.0.1:${this.#apiPort}/switchover`, { method: 'POST', body });
    if (!response.ok) throw new Error(`switchover: ${await response.text()}`);
  }

  /** Asks PostgreSQL, which accepts writes whatever Patroni believes. */
  async isActive(): Promise<boolean> {
    return (await this.#sql('select pg_is_in_recovery()')) === 'f';
  }

  async isStandby(): Promise<boolean> {
    return (await tryFetch(`http://127.0.0.1:${this.#apiPort}/synchronous`))?.status === 200;
  }

  async write(number: number): Promise<boolean> {
    const statements = `create table if not exists numbers (n integer); insert into numbers values (${number})`;
    return (await this.#sql(statements)) !== undefined;
  }

  async readAll(): Promise<number[]> {
    const rows = await until('the table can be read', () => this.#sql('select n from numbers'));
    return rows.split('\n').map(Number);
  }

  /** Returns undefined if it fails. */
  async #sql(statements: string): Promise<string | undefined> {
    const target = `postgres://postgres@127.0.0.1:${this.#port}/postgres`;
    const { failed, stdout } = await execa(join(programFolder(), 'psql'), ['-XAtc', statements, target], {
      reject: false,
      timeout: 5_000,
    });
    return failed ? undefined : stdout;
  }

  #config(consul: object): object {
    const address = (port: number) => ({ listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${port}` });
    return {
      scope: 'db',
      name: this.agent.name,
      consul: { host: `127.0.0.1:${this.agent.ports.http}`, register_service: true, ...consul },
      restapi: address(this.#apiPort),
      watchdog: { mode: 'off' },
      bootstrap: {
        // Without synchronous replication, a failover may lose confirmed rows with any store.
        dcs: { synchronous_mode: true, postgresql: { use_pg_rewind: true } },
        initdb: ['no-sync', 'data-checksums', { locale: 'C' }],
      },
      postgresql: {
        ...address(this.#port),
        data_dir: join(this.#folder, 'data'),
        bin_dir: programFolder(),
        pgpass: join(this.#folder, 'pgpass'),
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        pg_hba: ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
        parameters: { unix_socket_directories: '', fsync: 'off' },
      },
    };
  }
}
