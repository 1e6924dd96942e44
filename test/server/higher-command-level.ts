import { afterAll, beforeAll } from 'vitest';
import { commandLevels } from '../../proto/version.ts';

/**
 * During the tests of the calling file, this version supports command level 2, which `restore.begin` needs.
 */
export function useHigherCommandLevel(): void {
  const original = { ...commandLevels };
  beforeAll(() => {
    Object.assign(commandLevels, { supported: 2, needed: { ...original.needed, 'restore.begin': 2 } });
  });
  afterAll(() => {
    Object.assign(commandLevels, original);
  });
}
