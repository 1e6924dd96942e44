/** Finds the systemd unit or the container that the command of a repair starts, and reads its state. */
import { execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import type { ServiceState } from '../../local/repair/start-periods.ts';

export interface Service {
  /** The path or name of `systemctl`, `docker` or `podman`. */
  readonly program: string;
  readonly kind: 'unit' | 'container';
  /** The options that say whose units these are. */
  readonly options: readonly string[];
  readonly names: readonly string[];
}

const startVerb = /^(?:start|restart|try-restart|(?:try-)?reload-or-restart)$/;
/** Other options may take a value, or name another machine. */
const plainOption = /^(?:--user|--system|--no-block|--no-ask-password|--quiet|-q|--time(?:out)?=\d+)$/;
const plainName = /^\w[\w@:.-]*$/;

/** Returns undefined for a command that it does not understand, such as a script. */
export function serviceOf(argv: readonly string[]): Service | undefined {
  const [program = '', ...rest] = argv;
  const name = basename(program);
  if (name === 'sudo') return serviceOf(rest[0] === '-n' ? rest.slice(1) : rest);
  if (/^(?:ba|da)?sh$/.test(name) && rest[0] === '-c') {
    const found = (rest[1] ?? '')
      .split(/;|&&|\n/)
      .flatMap((line) => serviceOf(line.trim().split(/\s+/)) ?? []);
    return found.length === 1 ? found[0] : undefined;
  }
  if (name === 'service' && rest.length === 2) return serviceOf(['systemctl', rest[1]!, rest[0]!]);
  const kind =
    name === 'systemctl' ? 'unit' : name === 'docker' || name === 'podman' ? 'container' : undefined;
  const words = rest.filter((word) => !plainOption.test(word));
  const [verb = '', ...names] = kind === 'container' && words[0] === 'container' ? words.slice(1) : words;
  if (!kind || !startVerb.test(verb) || names.length === 0 || !names.every((each) => plainName.test(each)))
    return undefined;
  return { program, kind, options: rest.filter((word) => word === '--user'), names };
}

/** Resolves with undefined if the state says nothing about the program, or cannot be read. */
export async function readState(service: Service): Promise<ServiceState | undefined> {
  try {
    if (service.kind === 'container')
      return stateOfContainers(await run(service, 'container', 'inspect'), Date.now());
    const shown = await run(service, 'show', `--property=${unitProperties}`);
    // systemd uses the same monotonic clock.
    return stateOfUnits(shown, Number(process.hrtime.bigint() / 1_000_000n));
  } catch {
    return undefined;
  }
}

/** systemd refuses every start of a unit that has reached its start limit, until the failure is reset. */
export async function allowStart(service: Service): Promise<void> {
  if (service.kind === 'unit') await run(service, '--no-ask-password', 'reset-failed').catch(() => {});
}

async function run({ program, options, names }: Service, ...words: string[]): Promise<string> {
  const limits = { timeout: 5_000, killSignal: 'SIGKILL' } as const;
  return (await promisify(execFile)(program, [...options, ...words, ...names], limits)).stdout;
}

const unitProperties = 'LoadState,ActiveState,SubState,Job,NRestarts,InactiveExitTimestampMonotonic';

export function stateOfUnits(shown: string, nowMs: number): ServiceState | undefined {
  return newest(
    shown
      .trim()
      .split('\n\n')
      .map((block): ServiceState | undefined => {
        const unit: Record<string, string | undefined> = Object.fromEntries(
          block.split('\n').map((line) => line.split('=', 2)),
        );
        const { ActiveState = '', SubState = '' } = unit;
        // Without a process of its own, a unit does not show when the program behind it was started.
        if (unit.LoadState !== 'loaded' || SubState === 'exited' || SubState === 'active') return undefined;
        if (SubState.includes('auto-restart')) return { state: 'pending', ageMs: 0, isAutomatic: true };
        if (['inactive', 'failed', 'deactivating'].includes(ActiveState))
          return { state: unit.Job ? 'pending' : 'stopped', ageMs: 0, isAutomatic: false };
        const ageMs = Math.max(0, nowMs - Number(unit.InactiveExitTimestampMonotonic) / 1_000);
        return { state: 'started', ageMs, isAutomatic: Number(unit.NRestarts) > 0 };
      }),
  );
}

interface InspectedContainer {
  readonly RestartCount: number;
  readonly State: { readonly Status: string; readonly StartedAt: string };
}

export function stateOfContainers(inspected: string, nowWallMs: number): ServiceState | undefined {
  return newest(
    (JSON.parse(inspected) as InspectedContainer[]).map(({ State, RestartCount }): ServiceState => {
      if (State.Status === 'restarting') return { state: 'pending', ageMs: 0, isAutomatic: true };
      // Podman shows these while somebody restarts or replaces the container.
      if (['stopping', 'created', 'initialized'].includes(State.Status))
        return { state: 'pending', ageMs: 0, isAutomatic: false };
      if (State.Status !== 'running') return { state: 'stopped', ageMs: 0, isAutomatic: false };
      const ageMs = Math.max(0, nowWallMs - Date.parse(State.StartedAt));
      return { state: 'started', ageMs, isAutomatic: RestartCount > 0 };
    }),
  );
}

/** A command that restarts several services would cut the newest start short. */
function newest(states: ReadonlyArray<ServiceState | undefined>): ServiceState | undefined {
  const known = states.filter((each): each is ServiceState => Number.isFinite(each?.ageMs));
  if (known.length < states.length) return undefined;
  return known.filter(({ state }) => state !== 'stopped').sort((a, b) => a.ageMs - b.ageMs)[0] ?? known[0];
}
