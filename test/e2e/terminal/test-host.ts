/** A host with its own network and mounts, for faults that must not affect this machine. It needs no root. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { execa, type ResultPromise } from 'execa';

const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };

/** Some containers forbid namespaces. */
export const canCreateHosts = spawnSync('unshare', ['-rnm', 'true']).status === 0;

export class TestHost {
  /** The first one keeps the namespaces alive. */
  readonly #processes: ResultPromise[] = [];

  /** Only a host and its `neighbor` can be linked. */
  static async create(neighbor?: TestHost): Promise<TestHost> {
    const host = new TestHost();
    const unshare = neighbor === undefined ? ['unshare', '-rnm'] : [...neighbor.prefix, 'unshare', '-nm'];
    await once(host.#spawn([...unshare, 'sh', '-c', 'echo ready; exec cat']).stdout, 'data');
    await host.shell('ip link set lo up');
    // Commands would find the configuration of an agent that is installed on this machine.
    await host.shell('[ ! -d /etc/rollcall.d ] || mount -t tmpfs none /etc/rollcall.d');
    return host;
  }

  /** Runs the command that follows on this host. */
  get prefix(): string[] {
    return ['nsenter', '-t', `${this.#processes[0]!.pid}`, '-U', '-n', '-m', '--preserve-credentials'];
  }

  /** The result does not reject. */
  run(argv: readonly string[]) {
    return this.#spawn([...this.prefix, ...argv]);
  }

  async shell(script: string): Promise<void> {
    const { failed, stderr } = await this.run(['sh', '-ec', script]);
    if (failed) throw new Error(`${script}: ${stderr}`);
  }

  /** Adds the interface `linkN`, with the address 10.99.N.1 here and 10.99.N.2 on the other host. */
  async link(other: TestHost, n: number): Promise<void> {
    const up = (last: number) => `ip addr add 10.99.${n}.${last}/24 dev link${n}; ip link set link${n} up`;
    await this.shell(
      `ip link add name link${n} type veth peer name link${n} netns ${other.#processes[0]!.pid}; ${up(1)}`,
    );
    await other.shell(up(2));
  }

  async stop(): Promise<void> {
    for (const child of this.#processes) child.kill('SIGKILL');
    await Promise.all(this.#processes);
  }

  #spawn([file, ...args]: readonly string[]) {
    const child = execa(file!, args, { env, reject: false });
    this.#processes.push(child);
    return child;
  }
}
