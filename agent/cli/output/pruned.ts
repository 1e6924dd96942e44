/** The lines in which `rollcall apply` says what a pruned definition gets back, and how to prevent that. */

import { definitionKindNames, prunedKeptDays } from '../../../proto/schema/constants.ts';
import type { ApiApplyResult } from '../../api/http/applied/apply-schemas.ts';

type Change = ApiApplyResult['Changes'][number];

/** The kinds as `rollcall remove` names them. */
const removeWords: Partial<Record<Change['Kind'], string>> = {
  cron_jobs: 'cron-job',
  targets: 'target',
  fleet_checks: 'check',
  receivers: 'receiver',
};

export function prunedLines(changes: readonly Change[], isDryRun: boolean): string[] {
  const lines = changes.flatMap((change) => restoredLine(change, isDryRun));
  const withUrl = changes.filter(({ Restored }) => Restored?.URL);
  if (withUrl.length > 0)
    lines.push(
      `To replace a URL that has leaked, run \`${removeCommand(withUrl)}\` and apply the job again.`,
    );
  const kept = changes.filter(({ Restorable }) => Restorable);
  // `rollcall remove` has no word for the heartbeat.
  const erasable = kept.filter(({ Kind }) => Kind in removeWords);
  const advice = erasable.length > 0 ? ` To erase it for good, run \`${removeCommand(erasable)}\`.` : '';
  if (kept.length > 0)
    lines.push(
      `A pruned definition ${isDryRun ? 'would get' : 'gets'} back its URL, hidden values and silences if you apply it again within ${prunedKeptDays} days.${advice}`,
    );
  return lines;
}

function restoredLine({ Kind, Name, Restored }: Change, isDryRun: boolean): string[] {
  if (Restored === undefined) return [];
  const { URL, HiddenValues, Silences, MaintenanceMode } = Restored;
  const parts = [
    URL && 'its URL',
    HiddenValues && 'its hidden values',
    Silences === 1 && '1 silence or maintenance window',
    Silences > 1 && `${Silences} silences or maintenance windows`,
    MaintenanceMode && 'its maintenance mode',
  ].filter((part) => part !== false);
  const what = Kind === 'notify' ? Name : `${definitionKindNames[Kind]} ${Name}`;
  const list = new Intl.ListFormat('en-GB').format(parts);
  return [`The pruned ${what} ${isDryRun ? 'would get' : 'got'} back ${list}.`];
}

function removeCommand(changes: readonly Change[]): string {
  const words = new Set(changes.map(({ Kind }) => removeWords[Kind]));
  const word = words.size === 1 ? [...words][0] : 'KIND';
  return `rollcall remove ${word} ${changes.length === 1 ? changes[0]!.Name : 'NAME'}`;
}
