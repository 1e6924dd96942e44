/** Restores a snapshot into a running cluster, after listing what that changes. */
import type { Readable } from 'node:stream';
import type { Command } from 'commander';
import { apiOf, printJson, type SharedOptions } from '../common-options.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';
import { canAsk, isConfirmed } from './confirm.ts';
import { type RemainingSteps, remainingStepsText } from './remaining-steps.ts';
import { changesOfRestore, type RestoreChange } from './restore-changes.ts';
import { downloadSnapshot, type LoadedSnapshot, loadArchive } from './saved-snapshot.ts';

/** A restore request has no timeout, because it takes as long as the servers need. */
const noTimeout = 0;
/** Maximum number of keys in the table for each effect. The JSON output has all. */
const shownKeysMax = 10;

export interface ConfirmOptions extends SharedOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function withConfirmation(command: Command): Command {
  return command
    .option('--dry-run', 'show what would change, and change nothing')
    .option('--yes', 'restore into a running cluster without asking');
}

export interface RunningRestore {
  readonly file: string;
  /** The content of the file. It must not be used afterwards. */
  readonly saved: LoadedSnapshot;
  archive(): Promise<Readable | Buffer>;
  /** What the snapshot of a backup does not bring back. */
  readonly steps?: RemainingSteps | null;
  /**
   * Whether the restore needs `--yes` where nobody can be asked. Scripts that were written for Consul pass no
   * such option.
   */
  readonly needsYes: boolean;
}

/** Returns the metadata and the counts of a snapshot. */
export function factsOf({ header, state, size }: LoadedSnapshot): Record<string, string | number> {
  const { catalog, keys, sessions } = state;
  const nodes = catalog.nodes();
  const { meta, clusterId, nodeId, logId, firstOffset, lastOffset } = header;
  return {
    Index: meta.index,
    Term: meta.term,
    Cluster: clusterId,
    TakenBy: nodeId,
    Log: logId,
    FirstOffset: firstOffset,
    LastOffset: lastOffset,
    Voters: meta.membership.voters.length,
    Nodes: nodes.length,
    Checks: nodes.reduce((sum, { name }) => sum + catalog.checksOf(name).length, 0),
    Keys: keys.rows.size,
    Sessions: sessions.size,
    Bytes: size,
  };
}

/** Throws `Exit` if the operator does not confirm, or the servers refuse. */
export async function restoreIntoCluster(
  { file, saved, archive, steps, needsYes }: RunningRestore,
  options: ConfirmOptions,
  io: Io,
): Promise<void> {
  const api = apiOf(options, io);
  const facts = factsOf(saved);
  const { state } = await io.progress('Comparing with the running cluster', async () =>
    loadArchive('the current state of the servers', await downloadSnapshot(api)),
  );
  const isOtherCa = saved.state.caFingerprint !== '' && saved.state.caFingerprint !== state.caFingerprint;
  const changes = changesOfRestore(state, saved.state, Date.now());
  const isJson = options.format === 'json';
  const printResult = (Restored: boolean) =>
    printJson(io, { ...facts, Restored, Changes: changes, ...steps });
  if (!isJson) await printChanges(changes, io);
  if (!isJson && steps) await io.print(remainingStepsText(steps));
  if (isOtherCa) await io.printError(otherCaWarning);
  if (options.dryRun) return isJson ? printResult(false) : io.print('Nothing was changed.\n');
  if (!options.yes && canAsk(options.format, io)) {
    if (!(await isConfirmed('Restore into the running cluster?')))
      throw new Exit(exitFailed, 'nothing was changed');
  } else if (!options.yes && needsYes) {
    if (isJson) await printResult(false);
    throw new Exit(exitUsage, 'nothing was changed: add --yes to restore into the running cluster');
  }
  const body = await archive();
  await io.progress(`Restoring ${file}`, () => api.put('/v1/snapshot', {}, body, noTimeout));
  if (isJson) return printResult(true);
  await io.print(
    `Restored ${facts.Nodes} nodes, ${facts.Checks} checks, ${facts.Keys} keys and ${facts.Sessions} sessions (Raft index ${facts.Index}). Agents that are connected keep their current services and checks.\n`,
  );
}

const otherCaWarning = `Warning: the running cluster has another CA than the cluster in this file. The hosts of that cluster get no access, and must enroll again.
To bring that cluster back with its hosts, run \`rollcall restore\` with a file of \`rollcall backup\` on a host that belongs to no cluster.\n`;

async function printChanges(changes: readonly RestoreChange[], io: Io): Promise<void> {
  if (changes.length === 0)
    return io.print(
      'No token, policy, cron job, target, fleet check, silence or key differs from the running cluster.\n',
    );
  const rowOf = ({ Effect, Kind, Name, Details }: RestoreChange) => [Effect, Kind, Name, Details];
  const keyRows = ['returns', 'disappears', 'changes'].flatMap((effect) => {
    const keys = changes.filter(({ Kind, Effect }) => Kind === 'key' && Effect === effect);
    const more = keys.length - shownKeysMax;
    const rest = more > 0 ? [[effect, 'key', `and ${more} more`, 'see --format json']] : [];
    return [...keys.slice(0, shownKeysMax).map(rowOf), ...rest];
  });
  const rows = [...changes.filter(({ Kind }) => Kind !== 'key').map(rowOf), ...keyRows];
  await io.print('The restore makes these changes in the running cluster:\n\n');
  await printTable(io, ['Effect', 'Kind', 'Name', 'Details'], rows);
  await io.print('\n');
}
