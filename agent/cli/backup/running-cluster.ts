/** Restores a snapshot into a running cluster, after listing what that changes. */
import type { Readable } from 'node:stream';
import type { Command } from 'commander';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { RestoreChange, RestoreComparison } from '../../../proto/schema/rpc/snapshots.ts';
import type { SnapshotUpload } from '../../api/http/consul/snapshot-uploads-schemas.ts';
import { apiOf, printJson, type SharedOptions } from '../common-options.ts';
import { type Api, HttpError, parseJson } from '../http-api.ts';
import { printTable } from '../output/table.ts';
import { Exit, exitFailed, exitUsage, type Io } from '../terminal.ts';
import { canAsk, isConfirmed } from './confirm.ts';
import { type RemainingSteps, remainingStepsText } from './remaining-steps.ts';
import { factsOf, type SnapshotSummary } from './saved-snapshot.ts';

/** A restore request has no timeout, because it takes as long as the servers need. */
const noTimeout = 0;
/** Maximum number of keys in the table for each effect. The JSON output has all. */
const shownKeysMax = 10;

const savedStates = lazyImport(() => import('./saved-state.ts'));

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
  readonly saved: SnapshotSummary;
  archive(): Promise<Readable | Buffer>;
  /** What the snapshot of a backup does not bring back. */
  readonly steps?: RemainingSteps | null;
  /**
   * Whether the restore needs `--yes` where nobody can be asked. Scripts that were written for Consul pass no
   * such option.
   */
  readonly needsYes: boolean;
}

/** Throws `Exit` if the operator does not confirm, or the servers refuse. */
export async function restoreIntoCluster(
  restore: RunningRestore,
  options: ConfirmOptions,
  io: Io,
): Promise<void> {
  const { file, saved, steps, needsYes } = restore;
  const api = apiOf(options, io);
  const facts = factsOf(saved);
  const { uploadId, isOtherCa, changes } = await io.progress('Comparing with the running cluster', () =>
    compare(api, restore),
  );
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
  await io.progress(`Restoring ${file}`, () => finish(api, restore, uploadId));
  if (isJson) return printResult(true);
  await io.print(
    `Restored ${facts.Nodes} nodes, ${facts.Checks} checks, ${facts.Keys} keys and ${facts.Sessions} sessions (Raft index ${facts.Index}). Agents that are connected keep their current services and checks.\n`,
  );
}

/**
 * Uploads the file to the leader, which answers with the differences. If it cannot, as during an upgrade or an
 * election, this command compares, and there is no `uploadId`.
 */
async function compare(
  api: Api,
  { file, archive }: RunningRestore,
): Promise<RestoreComparison & { uploadId?: string }> {
  const answer = await api
    .put('/v1/snapshot/upload', {}, await archive(), noTimeout)
    .catch(nullUnlessRefused);
  if (answer === null) return (await savedStates()).compareHere(api, file, await archive());
  const { ID, OtherCA, Changes } = parseJson<SnapshotUpload>(answer, api.base);
  return { uploadId: ID, isOtherCa: OtherCA, changes: Changes };
}

/** Sends the file only if the leader does not have it, or has not confirmed its restore. */
async function finish(api: Api, { archive }: RunningRestore, uploadId: string | undefined): Promise<void> {
  if (uploadId !== undefined) {
    const answer = await api
      .put(`/v1/snapshot/restore/${uploadId}`, {}, '', noTimeout)
      .catch(nullUnlessRefused);
    if (answer !== null) return;
  }
  const headers: Record<string, string> = uploadId === undefined ? {} : { 'Idempotency-Key': uploadId };
  await api.put('/v1/snapshot', {}, await archive(), noTimeout, headers).catch((error: unknown) => {
    // The leader may have stored the restore just before it stopped answering.
    const isLost = error instanceof Exit && (!(error instanceof HttpError) || error.status >= 500);
    throw isLost ? new Exit(exitFailed, `${error.message}\n${unconfirmedAdvice}`) : error;
  });
}

/** Rethrows a refusal of the file or the token, because the other way would be refused too. */
function nullUnlessRefused(error: unknown): null {
  const isRefused = error instanceof HttpError && (error.status === 403 || error.errorCode === 'BAD_REQUEST');
  if (isRefused) throw error;
  return null;
}

const unconfirmedAdvice =
  'The restore was not confirmed, but it may have taken effect. Run the command again when the servers answer.';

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
