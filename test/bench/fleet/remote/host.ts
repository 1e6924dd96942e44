/** A server or a real remote agent whose CPU time is measured. The benchmark fails if it ends by itself. */
import { serviceNotifications } from '../../../e2e/service-notifications.ts';
import { packagedCommand } from '../../../launcher/command.ts';
import { Host } from '../../../launcher/host.ts';
import { cpuMs } from '../../support/figures.ts';

export interface HostOptions {
  /** A built checkout. */
  readonly checkout: string;
  /** Each host has a folder in it. */
  readonly folder: string;
  onLog(line: string): void;
}

export class MeasuredHost extends Host {
  /** Whether `systemctl start` would have returned. */
  isReady = () => false;
  /** Null while the agent does not run. */
  pid: number | null = null;
  #endedCpuMs = 0;

  constructor(name: string, address: string, options: HostOptions, nodeFlags: readonly string[] = []) {
    super(name, `${options.folder}/${name}`, {
      client: address,
      command: packagedCommand(options.checkout, nodeFlags),
      output: (line) => options.onLog(line.replace(/^\d\S+ /, '')),
    });
  }

  /** Of all runs of the agent so far. */
  cpuMs(): number {
    return this.#endedCpuMs + (this.pid === null ? 0 : cpuMs(this.pid));
  }

  startWith(settings: object): void {
    this.configure({ log_level: 'warn', ...settings });
    const { env, isReady } = serviceNotifications(`${this.home}/systemd`);
    this.isReady = isReady;
    const { pid, ended } = this.start(undefined, env);
    this.pid = pid;
    void ended.then((status) => {
      if (this.pid === pid) throw new Error(`${this.name} has ended with status ${status}`);
    });
  }

  async stop(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    this.#endedCpuMs = this.cpuMs();
    this.pid = null;
    await this.agent!.kill(signal);
  }
}
