/** Collects the proposed checks and the comments, and formats them as a configuration file. */
import type { CheckResult } from '../../../checks/types/check-type.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import { plainNetworkResult } from '../../../proto/wording/check-output.ts';
import { toCompactYaml } from '../../config/yaml-text.ts';
import type { CheckKeys, Probes } from './probes.ts';
import { portsOf, type Server } from './servers.ts';
import { Summary } from './summary.ts';

/** What the rules for a program work with. */
export interface Discovery {
  readonly probes: Probes;
  readonly existing: readonly CheckDefinition[];
  /**
   * False if the configuration says `enable_local_script_checks: false`, which the new file must not undo.
   */
  readonly allowsScripts: boolean;
  readonly file: ProposalFile;
}

export interface Section<Of = Server> extends Discovery {
  readonly server: Of;
  /** The name of the program's own check. */
  readonly name: string;
  /** The other programs of the system. */
  readonly others: readonly Server[];
}

export interface Proposal {
  /** The name of the check, from which its id is made. */
  readonly name: string;
  readonly keys: CheckKeys;
  /** Default: `20s`. */
  readonly interval?: string | undefined;
  /** Id of the check that fails first when the whole program does. Default: none. */
  readonly parent?: string | undefined;
  /** Id of the check of the program behind a site. Default: none. */
  readonly application?: string | undefined;
  /** Set for the check that stands for this whole program. */
  readonly rootOf?: Server;
  /** An entry that is false is left out. */
  readonly comments?: readonly (string | false)[] | undefined;
}

/** A check must fail for 20 s, so that a lost request or the restart after an upgrade notifies nobody. */
const alone = { retry_interval: '10s', failures_before_critical: 3 };
/**
 * A dependent problem waits only 10 s for its parent, and has 30 s to recover after it. So a dependent check
 * needs at least 60 s to fail, which is longer than its parent needs, and is repeated often while it fails.
 */
const dependent = { retry_interval: '30s', failures_before_critical: 3 };
const commentLengthMax = 300;
const nothingNew = '# No new check was found.';
const usage = `# Each check repeats a failed run before it notifies, and takes no service out of DNS.
# Save this as a new file in the agent's configuration folder, and run \`sudo rollcall reload\`.\n`;
const scripts = `# Some checks below run a program. This key allows that in all files of this agent.
enable_local_script_checks: true\n`;

export class ProposalFile {
  readonly summary = new Summary();
  readonly #ids: Set<string>;
  readonly #lines: string[] = [];
  #hasScripts = false;

  constructor(existing: readonly CheckDefinition[]) {
    this.#ids = new Set(existing.map(({ id }) => id));
  }

  heading(text: string): void {
    this.#lines.push('', `  ${comment(`--- ${text} ---`)}`);
  }

  note(text: string): void {
    this.#lines.push(`  ${comment(text)}`);
  }

  /** Notes that a check of the agent covers `subject`, and returns the id of that check. */
  covered(subject: string, { id }: CheckDefinition): string {
    this.note(`${subject}: already checked by ${id}.`);
    return id;
  }

  /** Adds a check, and returns its id, which no other check of the agent has. */
  add({ name, keys, interval = '20s', parent, application, rootOf, comments = [] }: Proposal): string {
    const stem = (name.toLowerCase().match(/[a-z\d.]+/g) ?? []).join('-').slice(0, 100);
    let id = stem;
    for (let number = 2; this.#ids.has(id); number++) id = `${stem}-${number}`;
    this.#ids.add(id);
    this.#hasScripts ||= 'args' in keys;
    const parents = [parent, application].filter((each) => each !== undefined);
    const check = {
      id,
      name,
      ...keys,
      ...(rootOf && { labels: { ...(keys.labels as object), covers: coversOf(rootOf) } }),
      interval,
      ...(parents.length === 0 ? alone : { ...dependent, depends_on: parents.map((check) => ({ check })) }),
      recovery_interval: '20s',
    };
    const above = comments.filter((text) => text !== false).map(comment);
    const lines = [...above, ...toCompactYaml([check]).trimEnd().split('\n')];
    this.#lines.push('', ...lines.map((line) => `  ${line}`));
    return id;
  }

  /** Returns the whole file, with these comments at its top. */
  text(header: readonly string[]): string {
    const hasChecks = this.#lines.some((line) => line.startsWith('  - '));
    const start = hasChecks ? [usage, ...(this.#hasScripts ? [scripts] : []), 'checks:'] : [nothingNew];
    return `${[...header.map(comment), ...start, ...this.#lines].join('\n')}\n`;
  }
}

/** Returns the label `covers`, which has at most 512 characters. A container's unit and paths are not its own. */
function coversOf(server: Server): string {
  const [unit, sockets] = server.isInContainer ? ['', []] : [server.unit, server.unixSockets];
  const names = [unit, ...portsOf(server), ...sockets].filter((name) => /^[\w@./:-]+$/.test(`${name}`));
  return /^.{0,512}(?= |$)/.exec(names.join(' '))?.[0] ?? '';
}

/** Text of other programs must not end the comment, or become a reference if somebody removes the `#`. */
function comment(text: string): string {
  const plain = text.replaceAll(/[^ -~]+/g, ' ').replaceAll('${', '$ {');
  return `# ${plain.length > commentLengthMax ? `${plain.slice(0, commentLengthMax)}...` : plain}`;
}

/** Returns the start of a check's output, without the body of a response. */
export function reasonOf({ output }: CheckResult): string {
  return plainNetworkResult(output.split(' Output: ')[0]!).trim() || 'it failed without output';
}

const isPassing = (result: CheckResult) => result.status === 'passing';

/**
 * Runs the candidates in their order. Returns the first that passes, or else why the first has failed. One
 * that could not run, such as a client that is not installed, gives the reason only if no other could.
 */
export async function firstPassing(probes: Probes, candidates: readonly CheckKeys[], isGood = isPassing) {
  let firstFailure = '';
  let notRun = '';
  let firstError: unknown;
  for (const keys of candidates) {
    const result = await probes.run(keys);
    if (isGood(result)) return { keys, result, firstFailure, firstError };
    if (result.cannotCheck) notRun ||= reasonOf(result);
    else firstFailure ||= reasonOf(result);
    firstError ??= result.details?.error;
  }
  return { firstFailure: firstFailure || notRun };
}
