import { afterAll, beforeAll } from 'vitest';
import { commandLevels } from '../../proto/version.ts';
import { restoreTable } from '../../server/fsm/restore-table.ts';

/**
 * During the tests of the calling file, this version supports command level 2, which `restore.begin` needs.
 */
export function useHigherCommandLevel(): void {
  const original = { ...commandLevels };
  const command = restoreTable.commands['restore.begin'];
  const { level } = command;
  beforeAll(() => {
    Object.assign(commandLevels, { supported: 2 });
    Object.assign(command, { level: 2 });
  });
  afterAll(() => {
    Object.assign(commandLevels, original);
    Object.assign(command, { level });
  });
}
