/**
 * The options `--meta` and `--allow` of `rollcall init` and `rollcall enroll`. They set the profile of a
 * host: its metadata, and what it allows to the checks of `rollcall apply`.
 */
import type { Command } from 'commander';
import {
  type AppliedRight,
  appliedRights,
  folderRight,
  foldersIn,
  rightsIn,
} from '../../../proto/schema/applied-rights.ts';
import { nodeMeta } from '../../../proto/schema/node-meta.ts';
import { suggest } from '../../../proto/wording/suggest.ts';
import type { EnrollmentPlan, ProfileChange } from '../../config/enrollment-file.ts';
import { collect } from '../common-options.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';
import { type AccessChange, setContainerAccess } from './container-access.ts';

export interface ProfileOptions {
  readonly meta?: readonly string[] | undefined;
  readonly allow?: readonly string[] | undefined;
}

/** What each right gives to the people who may run `rollcall apply`. */
const grants: Readonly<Record<AppliedRight, string>> = {
  programs: 'run any script or plugin as the user of the agent, who can read the keys of this host',
  docker: 'run any program inside any Docker container, which may give root on this host',
  containers: 'read the state of containers',
  key_files: 'use any certificate or key file that the agent can read',
  file: 'send any file that the agent can read, except its own keys, to another host',
  env: 'send any environment variable of the agent to another host',
  link_local: 'connect to link-local addresses, where a cloud hands out the credentials of this host',
  agent_api: 'connect to the HTTP API of this agent',
  apprise:
    'let the program apprise connect to any address, and use any file that the agent can read as a template or key',
};

/** The rights that need the socket of Docker or Podman. */
const socketRights: readonly AppliedRight[] = ['containers', 'docker'];

/** Answers to the words that users try in place of a right. */
const guesses: ReadonlyArray<readonly [RegExp, string]> = [
  [/^(plugins?|scripts?|exec|nagios)$/, 'for scripts and plugins, use --allow programs'],
  [/^file[:=]/, 'name the folder by its absolute path, as in --allow file:/etc/app/secrets'],
  [/^podman$/, 'for Docker and Podman, use --allow containers'],
  [/^(icmp|ping)$/, 'ICMP checks need no --allow'],
];

export function withProfileOptions(command: Command): Command {
  return command
    .option(
      '--meta <key=value>',
      'metadata of this host, such as role=web; KEY= removes a key (repeatable)',
      collect,
    )
    .option(
      '--allow <what>',
      `what checks and receivers from \`rollcall apply\` may use here: ${appliedRights.join(', ')}; file:/FOLDER limits file to a folder; none removes what was allowed before (repeatable)`,
      collect,
    );
}

/** Validates the options. Throws an `Exit` that names the wrong option. */
export function profileOf({ meta = [], allow = [] }: ProfileOptions): ProfileChange {
  const words = allow.flatMap((text) => text.split(',')).map((word) => word.trim());
  return {
    meta: Object.fromEntries(meta.map(parsePair)),
    allow: words.filter((word) => word !== 'none').map(parseRight),
    dropsAllowed: words.includes('none'),
  };
}

function parsePair(text: string): [key: string, value: string] {
  const wrong = (reason: string) => new Exit(exitUsage, `--meta ${JSON.stringify(text)}: ${reason}`);
  if (/\p{Cc}/u.test(text)) throw wrong('line breaks and other control characters are not allowed');
  const [, key, value = ''] = /^([^=]*)=(.*)$/.exec(text) ?? [];
  if (key === undefined) throw wrong('write KEY=VALUE, such as role=web');
  if (/[, ][\w-]+=/.test(value)) throw wrong('give each key its own --meta');
  if (value.includes('${')) throw wrong('a value cannot refer to a variable or file');
  const { error } = nodeMeta.safeParse({ [key]: value });
  if (error) throw wrong(error.issues[0]!.message);
  return [key, value];
}

function parseRight(word: string): string {
  if (folderRight.test(word) && !word.includes('${')) return word;
  const right = appliedRights.find((each) => each === word);
  if (right !== undefined) return right;
  const near = suggest(word, appliedRights);
  const advice =
    guesses.find(([pattern]) => pattern.test(word))?.[1] ??
    (near === undefined ? `use ${appliedRights.join(', ')} or none` : `did you mean "${near}"?`);
  throw new Exit(exitUsage, `--allow ${JSON.stringify(word)} is not known: ${advice}`);
}

/**
 * Gives the agent the access to containers that `--allow` needs, or takes it away. Call it after
 * `enrollment.yaml` is written. The paragraphs of the result say what the options have set, and what the risk
 * is.
 */
export async function finishProfile(
  configDir: string,
  { config, allowedBefore }: EnrollmentPlan,
  change: ProfileChange,
  io: Io,
): Promise<AccessChange> {
  const paragraphs: string[] = [];
  if (Object.keys(change.meta).length > 0) {
    const pairs = Object.entries(config.nodeMeta).map(([key, value]) => `${key}=${value}`);
    paragraphs.push(`Metadata of this host: ${pairs.join(', ') || 'none'}.\n`);
  }
  const { allow } = config.appliedChecks;
  if (change.allow.length > 0) paragraphs.push(describeRights(allow, config.server));
  else if (change.dropsAllowed)
    paragraphs.push('Definitions from `rollcall apply` have no additional rights on this host.\n');
  const isWanted = needsSocket(change.allow);
  const isWithdrawn = needsSocket(allowedBefore) && !needsSocket(allow);
  if (!isWanted && !isWithdrawn) return { hasChanged: false, paragraphs };
  const access = await setContainerAccess(configDir, isWanted, io);
  return { ...access, paragraphs: [...paragraphs, ...access.paragraphs] };
}

/**
 * Returns what `rollcall restore` says about the access to containers. A restore does not grant that access,
 * because the access amounts to root, and anybody may have written the backup.
 */
export function containerAccessNotes(allow: readonly string[]): string[] {
  const right = socketRights.find((each) => allow.includes(each));
  if (right === undefined) return [];
  return [
    `A backup does not contain the access to Docker or Podman. Before you start the agent, run \`sudo rollcall enroll --allow ${right}\`.`,
  ];
}

function needsSocket(allow: readonly string[]): boolean {
  return socketRights.some((right) => allow.includes(right));
}

function describeRights(allow: readonly string[], isServer: boolean): string {
  const folders = foldersIn(allow).join(' and ');
  const texts = { ...grants, ...(folders && { file: `send the files in ${folders} to another host` }) };
  const lines = [
    'On this host, everybody who may run `rollcall apply` can:',
    ...appliedRights
      .filter((right) => rightsIn(allow).includes(right))
      .map((right) => `  - ${texts[right]} (${right})`),
  ];
  if (allow.includes('programs') && needsSocket(allow))
    lines.push('  - become root, because programs can use the socket of Docker or Podman too');
  if (isServer && ['programs', 'docker'].some((right) => allow.includes(right)))
    lines.push(
      '  - take over the whole cluster, because this server has the key of the CA and all stored secrets',
    );
  if (isServer) lines.push('On a server, these rights apply to receivers as well as to checks.');
  if (allow.includes('docker') && !allow.includes('containers'))
    lines.push('For `container` checks, which only read the state of containers, use --allow containers.');
  return `${lines.join('\n')}\nTo take these rights back, run \`rollcall enroll --allow none\`.\n`;
}
