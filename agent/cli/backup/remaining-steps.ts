/**
 * Says what an operator must still do after a restore, so that the same people are told of failures as
 * before.
 */
import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import type { Backup } from '../../../proto/runtime/store/backup-file.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { environmentOfAgent } from '../validate/as-service.ts';
import { restoredPath } from './file-plan.ts';
import { missingRequirements } from './requirements.ts';
import { findSubscribers } from './subscribers.ts';

/** Maximum number of lines of one list in the text. The JSON output has all. */
const linesMax = 50;

export interface RemainingSteps {
  /** The systemd services that were enabled on the old server, and are not enabled on this host. */
  readonly SubscribersToEnable: readonly string[];
  /** The systemd services whose files are in the backup, but which were not enabled. */
  readonly DisabledSubscribers: readonly string[];
  readonly CursorsWithoutSubscriber: readonly string[];
  /** What receivers, watches and subscribers used on the old server, and this host lacks. */
  readonly Missing: readonly string[];
  /** The files of the backup that this host lacks, and that the restore does not write. */
  readonly FilesNotRestored: readonly string[];
  readonly BoundToOldServers: readonly string[];
}

/**
 * Compares the backup with this host. `unwritten` has the paths that a dry run would write, which count as
 * present. `cursors` are the names of the cursors in the backup.
 */
export async function remainingSteps(
  backup: Backup,
  cursors: readonly string[],
  {
    configDir,
    unwritten = [],
    boundToOldServers = [],
  }: { configDir: string; unwritten?: readonly string[]; boundToOldServers?: readonly string[] },
  io: Io,
): Promise<RemainingSteps> {
  const here = (path: string) => (isAbsolute(path) ? restoredPath(path, backup.configDir, configDir) : path);
  const maySetVariables = backup.serviceFiles.some((path) => unwritten.includes(path));
  const requirements = backup.requirements
    .map((each) => ({ ...each, name: here(each.name) }))
    .filter(({ kind, name }) => !(kind === 'variable' ? maySetVariables : unwritten.includes(name)));
  const own = (await findSubscribers(io)).subscribers;
  const services = (wasEnabled: boolean) =>
    backup.subscribers
      .filter(
        ({ name, isEnabled }) =>
          isEnabled === wasEnabled && !own.some((each) => each.name === name && each.isEnabled),
      )
      .map(({ name }) => `rollcall-subscriber@${name}`);
  return {
    SubscribersToEnable: services(true),
    DisabledSubscribers: services(false),
    CursorsWithoutSubscriber: cursorsWithoutSubscriber(backup.subscribers, cursors),
    BoundToOldServers: boundToOldServers,
    Missing: await missingRequirements(requirements, await environmentOfAgent(configDir, io)),
    FilesNotRestored: backup.files
      .flatMap(({ path, content }) => (content === null ? [] : here(path)))
      .filter((path) => !unwritten.includes(path) && !existsSync(path)),
  };
}

/** Returns the names of the cursors that none of these subscribers reads. */
export function cursorsWithoutSubscriber(
  subscribers: Backup['subscribers'],
  cursors: readonly string[],
): string[] {
  return cursors.filter((name) => !subscribers.some(({ cursor }) => cursor === name)).sort();
}

/** Returns a paragraph for each list that is not empty. Each paragraph ends with an empty line. */
export function remainingStepsText(steps: RemainingSteps): string {
  const enable = (service: string) => `sudo systemctl enable --now ${quoted(service)}`;
  return [
    paragraph(
      'This host lacks these files of the backup, and this restore does not write them. Take those that you need out of the backup with `tar`:',
      steps.FilesNotRestored,
    ),
    paragraph(
      'Warning: this host lacks the following, so notifications may fail until you add it:',
      steps.Missing,
    ),
    paragraph(
      'These subscribers were enabled on the server that wrote the backup. They do not run on this host until you start them:',
      steps.SubscribersToEnable.map(enable),
    ),
    paragraph(
      'These subscribers are in the backup, but were not enabled. If you need them, run:',
      steps.DisabledSubscribers.map(enable),
    ),
    paragraph(
      'Warning: these checks are assigned only to an old server, so they do not run until a host has the name of that server. To move a check, name another host in `select.node` of its file (`rollcall export --only-files` prints that), or in "Check from these hosts" on the web page:',
      steps.BoundToOldServers,
    ),
    cursorsText(steps.CursorsWithoutSubscriber),
  ].join('');
}

/** Returns a paragraph about the result of `cursorsWithoutSubscriber`, or '' for an empty list. */
export function cursorsText(names: readonly string[]): string {
  return paragraph(
    'The subscribers that read these cursors are not in the backup. If the host of such a subscriber is lost, install the subscriber again:',
    names,
  );
}

function paragraph(heading: string, lines: readonly string[]): string {
  if (lines.length === 0) return '';
  const more = lines.length > linesMax ? [`and ${lines.length - linesMax} more; see --format json`] : [];
  const shown = [...lines.slice(0, linesMax), ...more].map((line) => `  ${stripControlChars(line)}\n`);
  return `${heading}\n\n${shown.join('')}\n`;
}
