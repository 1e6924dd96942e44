/**
 * Check types that run a program on this host or in a container, or that ask the service manager or the
 * container engine.
 */
import * as z from 'zod';
import type { SpawnLimits } from '../../runtime/host.ts';
import { checkTypeSchema, networkTimeoutMs, scriptTimeoutMs } from './check-type.ts';
import { duration, size } from './fields.ts';
import { excludeKey, patternOf } from './pattern.ts';

const limits = z
  .strictObject({
    memory: size.optional().describe('Maximum virtual memory of each process, such as "256MiB".'),
    open_files: z
      .int()
      .min(3)
      .optional()
      .describe('Maximum number of files that each process may have open.'),
    file_size: size.optional().describe('Maximum size of a file that the program writes.'),
    cpu_seconds: z.int().min(1).optional().describe('Maximum CPU time of each process, in seconds.'),
  })
  .describe('Resource limits, which apply to the program and to each of its child processes.');

const killAfterMs = 2_000;
const killAfterMsMax = 60_000;

const args = z.array(z.string()).optional().describe('Program and arguments; no shell is involved.');
const warningExitCodes = z
  .array(z.int().min(1).max(255))
  .optional()
  .describe(
    'Exit codes that are a warning. Every other code except 0 is critical. Default: 1, if the first line of standard output has the word WARNING, or the program is in the folder of the Nagios plugins.',
  );

export const script = checkTypeSchema({
  type: 'script',
  chosenBy: ['args'],
  timetable: 'required',
  timeoutMs: scriptTimeoutMs,
  keys: {
    args,
    warning_exit_codes: warningExitCodes,
    cwd: z.string().optional().describe('Folder to run in; default: /.'),
    user: z
      .string()
      .optional()
      .describe('User to run as, by name or number, with all its groups; needs an agent that runs as root.'),
    group: z.string().optional().describe("Group to run as; default: the user's."),
    nice: z.int().min(-20).max(19).optional().describe('Scheduling priority, from -20 (highest) to 19.'),
    env: z.record(z.string(), z.string()).optional().describe('Variables to set.'),
    env_allow: z
      .array(z.string())
      .optional()
      .describe(
        'Names of further environment variables that the program inherits from the agent. By default, it inherits only a few, such as PATH, HOME and TZ.',
      ),
    limits: limits.optional(),
    sha256: z.string().optional().describe('Run the program only while its content has this SHA-256 (hex).'),
    kill_after: duration
      .optional()
      .describe(
        'When the check times out, the program gets SIGTERM. This is the time until it gets SIGKILL; default: 2s.',
      ),
  },
  spec(raw, refuse) {
    if (raw.args?.[0] === '') refuse('args', 'must begin with the name of a program');
    if (raw.args?.some((arg) => arg.includes('\0'))) refuse('args', 'must not contain a zero byte');
    if (raw.sha256 !== undefined && !/^[0-9a-f]{64}$/i.test(raw.sha256)) {
      refuse('sha256', 'must be 64 hexadecimal digits');
    }
    return {
      args: raw.args ?? [],
      ...(raw.warning_exit_codes !== undefined && { warningExitCodes: raw.warning_exit_codes }),
      cwd: raw.cwd ?? '/',
      user: raw.user ?? '',
      group: raw.group ?? '',
      nice: raw.nice ?? 0,
      env: raw.env ?? {},
      envAllow: raw.env_allow ?? [],
      limits: {
        memoryBytes: raw.limits?.memory ?? null,
        openFiles: raw.limits?.open_files ?? null,
        fileBytes: raw.limits?.file_size ?? null,
        cpuSeconds: raw.limits?.cpu_seconds ?? null,
      } satisfies SpawnLimits,
      sha256: (raw.sha256 ?? '').toLowerCase(),
      killAfterMs: Math.min(Math.max(0, raw.kill_after ?? killAfterMs), killAfterMsMax),
    };
  },
});

export const docker = checkTypeSchema({
  type: 'docker',
  chosenBy: ['docker_container_id'],
  timetable: 'required',
  timeoutMs: scriptTimeoutMs,
  keys: {
    docker_container_id: z
      .string()
      .optional()
      .describe('Id of the Docker container in which the command in `args` is run.'),
    args,
    warning_exit_codes: warningExitCodes,
    shell: z
      .string()
      .optional()
      .describe("Has no effect. rollcall accepts the key so that Consul's files load unchanged."),
  },
  spec(raw, refuse) {
    if ((raw.args ?? []).length === 0)
      refuse('docker_container_id', 'needs args: what to run in the container');
    return {
      container: raw.docker_container_id ?? '',
      args: raw.args ?? [],
      ...(raw.warning_exit_codes !== undefined && { warningExitCodes: raw.warning_exit_codes }),
    };
  },
});

export const container = checkTypeSchema({
  type: 'container',
  chosenBy: ['container'],
  timetable: 'required',
  timeoutMs: networkTimeoutMs,
  keys: {
    container: z
      .string()
      .optional()
      .describe(
        'Name of a Docker or Podman container. The check fails if the container has crashed, is unhealthy, keeps restarting, or has been stopped for 5 minutes. If the name contains `*`, the check reports each matching container that fails, but none that somebody has stopped.',
      ),
    container_socket: z
      .string()
      .optional()
      .describe(
        'Path of the Unix socket of Docker or Podman; default: the first that exists of /var/run/docker.sock, /run/rollcall-podman.sock and /run/podman/podman.sock.',
      ),
    exclude: excludeKey,
  },
  spec(raw, refuse) {
    const name = raw.container ?? '';
    if (!/^[\w.*-]+$/.test(name)) refuse('container', 'must be the name of a container, or a pattern with *');
    const socketPath = raw.container_socket ?? '';
    if (socketPath !== '' && !/^\/[^\0]+$/.test(socketPath))
      refuse('container_socket', 'must be an absolute path, such as /run/podman/podman.sock');
    return { name, socketPath, ...patternOf(name, raw.exclude, refuse) };
  },
});

export const osService = checkTypeSchema({
  type: 'os_service',
  chosenBy: ['os_service'],
  timetable: 'required',
  timeoutMs: networkTimeoutMs,
  keys: {
    os_service: z
      .string()
      .optional()
      .describe(
        'Name of a systemd unit that must be active, and must not keep restarting. The same applies to the instances of the unit. A stop through systemd is critical after 5 minutes, or at once if the check belongs to a service. If the name contains `*`, the check reports each matching unit that has failed, keeps restarting, or should run and does not.',
      ),
    exclude: excludeKey,
  },
  spec(raw, refuse) {
    const unit = raw.os_service ?? '';
    // The unit name is passed to systemctl as an argument, so it must not start with `-` like an option.
    if (!/^[A-Za-z0-9:_.@\\*][A-Za-z0-9:_.@\\*-]*$/.test(unit))
      refuse('os_service', 'is not a valid unit name');
    return { unit, ...patternOf(unit, raw.exclude, refuse) };
  },
});
