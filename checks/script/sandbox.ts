/**
 * Runs programs of checks with a clean environment, as the configured user, and kills everything that they
 * leave behind.
 */
import { FileSystemHangError, type HostFacts } from '../../proto/runtime/check-host.ts';
import type { Spawner, SpawnRequest, SpawnResult } from '../../proto/runtime/host.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { RunContext } from '../types/check-type.ts';
import { accessFiles } from '../types/timeout.ts';
import { OrphanReaper, type OrphanReaperOptions, runVariable } from './orphan-reaper.ts';
import { scriptAdvice } from './script-advice.ts';
import {
  defaultPath,
  interpreterOf,
  nullIfUnusable,
  setprivPath,
  type VerifiedProgram,
  verifyProgram,
} from './verify-program.ts';

/** Default time between SIGTERM and SIGKILL. */
const killAfterMs = 2_000;
/** Timeout for examining a failed script's files, which is done to add advice to the output of the check. */
const adviceTimeoutMs = 2_000;
/**
 * If the files of a script do not respond for this long, the script stops counting against the limit of
 * concurrent scripts, so that a hanging file system does not delay other checks. The time is long because a
 * busy host is slow even with healthy files, and should not start more scripts than the limit allows.
 */
const freeSlotAfterMs = 3_000;
/**
 * The key under which a check remembers that its script timed out while a path in the script's arguments was
 * hanging. The script is then not started again until these paths respond, because each run could leave a
 * process that cannot be killed.
 */
const hasHung = 'has-hung';
/** Maximum number of paths in the arguments of a script that are examined after a timeout. */
const namedPathsMax = 10;
/** For how long the path of a system tool is used again. The search takes about 15 calls of `lstat`. */
const toolKeptMs = 10_000;
/** The agent's environment variables that scripts inherit. Other variables may contain secrets. */
const inheritedVariables = /^(?:PATH|HOME|USER|LOGNAME|SHELL|TZ|TMPDIR)$/;
/**
 * Variables that select a locale. Scripts run in `neutralLocale` unless their definition sets one, because
 * plugins parse and print numbers by locale: with decimal commas, `-w 0.5` would mean 0.
 */
const localeVariables = /^(?:LANG|LANGUAGE|LC_[A-Z]+)$/;
const neutralLocale = 'C.UTF-8';

/**
 * The parts of a script check's spec that the sandbox needs. Most are optional, because other check types
 * also run programs here, such as `ping`.
 */
export type ProgramRequest = Pick<SpecOf<'script'>, 'args' | 'cwd'> &
  Partial<Omit<SpecOf<'script'>, 'type'>> &
  Pick<SpawnRequest, 'input' | 'isSystemTool' | 'stopAtOutput' | 'separatesStreams'>;

type PathFacts = Pick<HostFacts, 'disk' | 'file' | 'sha256' | 'firstLine' | 'isDirectlyAccessible'>;

export interface SandboxOptions extends OrphanReaperOptions {
  readonly spawner: Spawner;
  readonly facts: PathFacts & Pick<HostFacts, 'user' | 'group'>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Further variables for the programs that rollcall itself chooses, such as `systemctl`. */
  readonly systemToolEnvironment?: Readonly<Record<string, string>>;
  /** User id of this process. */
  readonly uid: number;
  /**
   * Whether this process is PID 1. Scripts are then refused, because PID 1 must reap orphaned processes,
   * which Node.js cannot do.
   */
  readonly isInit: boolean;
}

export type SandboxResult =
  | {
      readonly ok: true;
      readonly result: SpawnResult;
      readonly argv: readonly string[];
      /** A hint at why the script could not run, such as Windows line ends. Usually ''. */
      readonly advice: string;
    }
  /** Why the program was not started. */
  | { readonly ok: false; readonly reason: string };

type ExaminedProgram =
  | { readonly ok: true; readonly argv: readonly string[]; readonly mayHang: boolean }
  | Extract<VerifiedProgram, { ok: false }>;

interface Identity {
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
  /** The user name, or '' if the definition only sets a group. */
  readonly name: string;
  readonly home: string;
}

const isInitReason =
  'refused to run scripts: rollcall is PID 1 and cannot reap orphaned processes; start it with an init process ' +
  '(docker run --init), or with checks/host/process/init.sh';

export class Sandbox {
  readonly #options: SandboxOptions;
  readonly #reaper: OrphanReaper;
  /** The variables that every script gets from the agent. */
  readonly #inherited: { PATH: string } & Record<string, string> = { PATH: defaultPath };

  /** The system tools that have been found and verified, by name. */
  readonly #tools = new Map<string, { readonly path: string; readonly untilMs: number }>();

  constructor(options: SandboxOptions) {
    this.#options = options;
    this.#reaper = new OrphanReaper(options);
    for (const [name, value] of Object.entries(options.environment)) {
      if (value !== undefined && inheritedVariables.test(name)) this.#inherited[name] = value;
    }
  }

  /** Number of processes that left the process group of their run and were killed. */
  get orphansKilled(): number {
    return this.#reaper.killed;
  }

  /**
   * Runs a program. Resolves when the program has ended, along with every process that it started and that
   * the sandbox can find.
   */
  async run(request: ProgramRequest, context: RunContext): Promise<SandboxResult> {
    if (this.#options.isInit) return { ok: false, reason: isInitReason };
    const identity = await this.#identity(request);
    if (typeof identity === 'string') return { ok: false, reason: identity };
    const env = this.#environment(request, identity);
    const program = await this.#verify(request, env.PATH, context);
    if (!program.ok) return program;
    const result = await this.#spawn({
      argv: program.argv,
      cwd: request.cwd,
      mayHang: program.mayHang,
      env,
      timeoutMs: context.timeoutMs,
      killAfterMs: request.killAfterMs ?? killAfterMs,
      outputBytesMax: context.outputBytesMax,
      signal: context.signal,
      ...(identity === null ? {} : { uid: identity.uid, gid: identity.gid }),
      ...(identity?.groups.length ? { groups: identity.groups } : {}),
      ...(request.input === undefined ? {} : { input: request.input }),
      ...(request.nice === undefined ? {} : { nice: request.nice }),
      ...(request.limits === undefined ? {} : { limits: request.limits }),
      ...(request.stopAtOutput === undefined ? {} : { stopAtOutput: request.stopAtOutput }),
      ...(request.isSystemTool ? { isSystemTool: true } : {}),
      ...(request.separatesStreams ? { separatesStreams: true } : {}),
    });
    if (result.exitCode === 0 && !result.timedOut)
      return { ok: true, result, argv: program.argv, advice: '' };
    const advice = await this.#withFacts({ ...context, timeoutMs: adviceTimeoutMs }, async (facts) => {
      if (result.timedOut) await touchNamedPaths([request.cwd, ...request.args], facts);
      return scriptAdvice(program.argv, request.cwd, result, facts);
    }).catch((error: unknown) => {
      if (!(error instanceof FileSystemHangError && result.timedOut)) return '';
      context.memory?.set(hasHung, true);
      return error.message;
    });
    return { ok: true, result, argv: program.argv, advice };
  }

  /**
   * Kills the processes that finished runs have left behind, including runs from before a restart of the
   * agent.
   */
  killOrphans(): Promise<void> {
    return this.#reaper.killOrphans();
  }

  /** Kills the remaining orphans and cleans up. Call it after all runs have ended. */
  async stop(): Promise<void> {
    await this.#options.spawner.stop?.();
    await this.#reaper.stop();
  }

  /**
   * Finds and verifies the program of a script check. Also accesses every other path that is needed to start
   * the program. If a file system hangs, the check then reports that mount, instead of starting a process
   * that might never end.
   */
  async #verify(
    { args, cwd, sha256 = '', isSystemTool }: ProgramRequest,
    path: string,
    context: RunContext,
  ): Promise<ExaminedProgram> {
    const nowMs = this.#options.clock.nowMs();
    const tool = isSystemTool && this.#tools.get(args[0]!);
    if (tool && nowMs < tool.untilMs) return { ok: true, argv: args.with(0, tool.path), mayHang: false };
    try {
      return await this.#withFacts<ExaminedProgram>(context, async (facts) => {
        if (context.memory?.has(hasHung)) await touchNamedPaths([cwd, ...args], facts);
        context.memory?.delete(hasHung);
        await facts.file(cwd).catch(nullIfUnusable);
        const program = await verifyProgram({ argv: args, cwd, path, sha256 }, facts);
        if (!program.ok) return program;
        const interpreter = interpreterOf(
          (await facts.firstLine(program.argv[0]!).catch(nullIfUnusable)) ?? '',
        );
        if (interpreter !== undefined) await facts.firstLine(interpreter).catch(nullIfUnusable);
        const needed = [cwd, program.argv[0]!, ...(interpreter === undefined ? [] : [interpreter])];
        const areDirect = await Promise.all(needed.map((each) => facts.isDirectlyAccessible(each)));
        const mayHang = areDirect.includes(false);
        if (isSystemTool && !mayHang)
          this.#tools.set(args[0]!, { path: program.argv[0]!, untilMs: nowMs + toolKeptMs });
        return { ok: true, argv: program.argv, mayHang };
      });
    } catch (error) {
      if (error instanceof FileSystemHangError)
        return { ok: false, reason: `cannot run ${args[0]}: ${error.message}` };
      throw error;
    }
  }

  /**
   * Calls `use` with functions that examine files. These functions reject if a file system does not respond
   * within the timeout of `context`.
   */
  #withFacts<Result>(context: RunContext, use: (facts: PathFacts) => Promise<Result>): Promise<Result> {
    const { clock, facts } = this.#options;
    const access = (signal: LightAbortSignal) =>
      use({
        disk: (path) => facts.disk(path, signal),
        file: (path) => facts.file(path, signal),
        sha256: (path) => facts.sha256(path, signal),
        firstLine: (path) => facts.firstLine(path, signal),
        isDirectlyAccessible: (path) => facts.isDirectlyAccessible(path, signal),
      });
    return accessFiles(clock, context, access, freeSlotAfterMs);
  }

  async #spawn(request: SpawnRequest): Promise<SpawnResult> {
    const run = await this.#reaper.startRun();
    let hasOrphans = false;
    try {
      const env = { ...request.env, [runVariable]: run };
      const result = await this.#options.spawner.run({ ...request, env });
      hasOrphans = (result.timedOut && !request.isSystemTool) || result.leftProcesses === true;
      return result;
    } finally {
      await this.#reaper.endRun(run, hasOrphans, !request.isSystemTool);
    }
  }

  /**
   * Looks up the user and group that the program should run as. Returns null for the agent's own user, and an
   * error text if the user or group does not exist.
   */
  async #identity({ user = '', group = '' }: ProgramRequest): Promise<Identity | string | null> {
    const { facts } = this.#options;
    if (user === '' && group === '') return null;
    const account = user === '' ? null : await facts.user(user);
    if (user !== '' && account === null) return `there is no user "${user}" on this host`;
    const gid = group === '' ? account!.gid : await facts.group(group);
    if (gid === null) return `there is no group "${group}" on this host`;
    // An agent that is not root can only stay its own user, and keeps its groups.
    const groups = (this.#options.uid === 0 && account?.uid !== 0 && account?.groups) || [];
    if (groups.length > 0 && (await facts.file(setprivPath).catch(nullIfUnusable)) === null)
      return `the groups of the user "${user}" need ${setprivPath}: install util-linux`;
    return { uid: account?.uid ?? this.#options.uid, gid, groups, name: user, home: account?.home ?? '' };
  }

  #environment(
    request: ProgramRequest,
    identity: Identity | null,
  ): { PATH: string } & Record<string, string> {
    const { environment } = this.#options;
    const env = Object.assign({}, this.#inherited);
    for (const name of request.envAllow ?? []) {
      if (Object.hasOwn(environment, name) && environment[name] !== undefined) env[name] = environment[name];
    }
    if (identity !== null && identity.name !== '') {
      Object.assign(env, { HOME: identity.home, USER: identity.name, LOGNAME: identity.name });
    }
    if (request.isSystemTool) Object.assign(env, this.#options.systemToolEnvironment);
    Object.assign(env, request.env);
    if (!Object.keys(env).some((name) => localeVariables.test(name))) env.LC_ALL = neutralLocale;
    return env;
  }
}

/**
 * Tests whether the absolute paths in a script's arguments (`texts`), as in `ls /mnt/nas`, respond. Rejects
 * if one of the paths hangs. The test asks for the free space, because the kernel may answer other requests
 * from its cache.
 */
async function touchNamedPaths(texts: readonly string[], facts: Pick<HostFacts, 'disk'>): Promise<void> {
  const paths = texts.join(' ').match(/(?<![\w/.:])\/[^\s'";|&<>()]+/g) ?? [];
  for (const path of paths.slice(0, namedPathsMax)) await facts.disk(path).catch(nullIfUnusable);
}
