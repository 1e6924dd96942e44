/** Asks systemd about the host. An agent that does not run as a service of systemd asks nothing. */
import { execFile } from 'node:child_process';
import type { Environment } from './service-manager.ts';

/**
 * Returns an id of the host's present start. `systemctl soft-reboot` restarts all programs, but keeps the
 * kernel and its boot id, so the number of soft-reboots is added. systemd counts them from version 256 on.
 */
export async function withSoftReboots(bootId: string | null, env = process.env): Promise<string | null> {
  const count = Number(await readProperty('SoftRebootsCount', env, 10_000));
  return bootId !== null && count > 0 ? `${bootId}+${count}` : bootId;
}

/** Returns `AgentHost.isShuttingDown`. Each new failure waits for the answer, so its timeout is short. */
export function shutdownQuestion(env = process.env): (() => Promise<boolean | null>) | undefined {
  if (env.INVOCATION_ID === undefined) return undefined;
  return () => readProperty('SystemState', env, 2_000).then((state) => (state ? state === 'stopping' : null));
}

/** Returns '' if systemd does not answer. */
function readProperty(name: string, env: Environment, timeoutMs: number): Promise<string> {
  if (env.INVOCATION_ID === undefined) return Promise.resolve('');
  const options = { env: { PATH: env.PATH }, timeout: timeoutMs };
  return new Promise<string>((resolve) => {
    execFile('systemctl', ['show', '--value', `--property=${name}`], options, (_, text) =>
      resolve(text.trim()),
    );
  }).catch(() => '');
}
