/**
 * Asks systemd about the host and about Docker's service. A check needs the answers for two reasons: a
 * connection to `docker.socket` starts a stopped Docker, and the engines do not record that a shutdown has
 * ended a container.
 */
import { posix } from 'node:path';
import type { Sandbox } from '../script/sandbox.ts';
import type { RunContext } from '../types/check-type.ts';
import { systemctl } from '../types/systemctl.ts';

/** Returns the output of `systemctl show` with these arguments, or '' if systemd does not answer. */
export type ShowProperties = (args: readonly string[], context: RunContext) => Promise<string>;

export function showWithSystemctl(sandbox: Sandbox): ShowProperties {
  return async (args, context) => {
    const { text, isComplete } = await systemctl(['show', ...args], sandbox, context);
    return isComplete ? text : '';
  };
}

export interface HostState {
  readonly isBooting: boolean;
  readonly isShuttingDown: boolean;
  /** Rounded down to a second. */
  readonly bootWallMs: number;
}

export interface DockerService {
  /** Why Docker does not run, as the end of a sentence. Null if Docker runs or is starting. */
  readonly downReason: 'was stopped' | 'has failed' | 'has not been started' | null;
  /** Whether Docker runs, and is neither starting nor stopping. */
  readonly isReady: boolean;
  /** Whether a connection to the socket would make systemd start Docker. */
  readonly startsOnConnection: boolean;
  /** When Docker last became ready, rounded up to a second. NaN if it never has. */
  readonly readyWallMs: number;
}

/** Returns null on a host without systemd. */
export async function readHostState(show: ShowProperties, context: RunContext): Promise<HostState | null> {
  const text = await show(['--property=SystemState,UserspaceTimestamp'], context);
  const state = propertyOf(text, 'SystemState');
  if (state === '') return null;
  return {
    isBooting: ['initializing', 'starting'].includes(state),
    isShuttingDown: state === 'stopping',
    bootWallMs: Date.parse(propertyOf(text, 'UserspaceTimestamp')),
  };
}

/** Returns null if `socketPath` does not belong to the unit `docker.socket`. */
export async function readDockerService(
  show: ShowProperties,
  socketPath: string,
  context: RunContext,
): Promise<DockerService | null> {
  const properties = 'Listen,ActiveState,SubState,ActiveEnterTimestamp';
  const text = await show([`--property=${properties}`, 'docker.socket', 'docker.service'], context);
  const [socket = '', service = ''] = text.split('\n\n');
  const paths = Array.from(socket.matchAll(/^Listen=(.+) \(Stream\)$/gm), (match) => normalized(match[1]!));
  if (!paths.includes(normalized(socketPath))) return null;
  const downReason = downReasonOf(service);
  return {
    downReason,
    isReady: ['active', 'reloading'].includes(propertyOf(service, 'ActiveState')),
    startsOnConnection: downReason !== null && propertyOf(socket, 'ActiveState') === 'active',
    readyWallMs: Date.parse(propertyOf(service, 'ActiveEnterTimestamp')) + 1_000,
  };
}

function downReasonOf(service: string): DockerService['downReason'] {
  const state = propertyOf(service, 'ActiveState');
  if (state === 'failed' || propertyOf(service, 'SubState').includes('auto-restart')) return 'has failed';
  if (state !== 'inactive' && state !== 'deactivating') return null;
  return /\d/.test(propertyOf(service, 'ActiveEnterTimestamp')) ? 'was stopped' : 'has not been started';
}

function normalized(path: string): string {
  return posix.normalize(path).replace(/^\/var\/run\//, '/run/');
}

function propertyOf(text: string, name: string): string {
  return new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1] ?? '';
}
