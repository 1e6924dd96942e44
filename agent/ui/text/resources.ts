/** Selects the checks and values that describe the disks, memory and load of a host. */

import { violatesRange } from '../../../proto/parse/nagios-range.ts';
import { networkTypes } from '../../../proto/schema/check-type-table.ts';
import type { ListedCheck } from '../../../proto/schema/lists.ts';
import type { ApiValue } from '../../api/http/ui/check-values-schemas.ts';

/** The title for each type of check, in the order in which the page shows them. */
export const resourceTitles: Readonly<Record<string, string>> = {
  disk: 'Disks',
  memory: 'Memory',
  load: 'Load',
};
export const resourceTypes = Object.keys(resourceTitles);

/** A sort key that puts the checks of disks, memory and load first, and then those with a response time. */
export function resourceRank({ Type }: ListedCheck): number {
  const types = [...resourceTypes, ...networkTypes];
  return types.includes(Type) ? types.indexOf(Type) : types.length;
}

/**
 * Chooses the check to show among a host's checks of one type, which are sorted worst first: a failing check,
 * or else the check of the package. For a failing file system such as `host-disks:/var`, it returns
 * `host-disks`, which has the values of all file systems.
 */
export function shownCheck<Check extends Pick<ListedCheck, 'ID' | 'Status'>>(
  checks: readonly Check[],
): Check {
  const worst = checks[0]!;
  const isPreferred = ({ ID }: Check) =>
    worst.Status === 'passing' ? ID.startsWith('host-') : worst.ID.startsWith(`${ID}:`);
  return checks.find(isPreferred) ?? worst;
}

export interface Reading {
  /**
   * For a file system its mount point, followed by what is measured unless that is the space: `/var`,
   * `/srv inodes`.
   */
  readonly label: string;
  readonly amount: number;
  readonly tone: 'good' | 'warn' | 'bad';
  readonly value: ApiValue;
}

/**
 * Returns what the last run of a check has measured, highest first, with only the highest value of each file
 * system. A file system that was unmounted or hangs has only older values, and is left out.
 */
export function readingsOf(values: readonly ApiValue[]): Reading[] {
  const lastPoint = ({ Periods }: ApiValue) => Periods[0]?.Points.at(-1);
  const lastRun = Math.max(...values.map((value) => lastPoint(value)?.[0] ?? 0));
  const mountOf = ({ value }: Reading) => value.Name.replace(/\S*$/, '');
  return values
    .filter((value) => value.Name !== '' && lastPoint(value)?.[0] === lastRun)
    .map((value): Reading => {
      const amount = value.Last;
      const tone = violatesRange(amount, value.Critical)
        ? 'bad'
        : violatesRange(amount, value.Warning)
          ? 'warn'
          : 'good';
      return { label: value.Name.replace(/ used$/, ''), amount, tone, value };
    })
    .sort((a, b) => b.amount - a.amount)
    .filter((reading, _, all) => all.find((other) => mountOf(other) === mountOf(reading)) === reading);
}
