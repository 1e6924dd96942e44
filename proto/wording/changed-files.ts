import { joinNames } from './join-names.ts';

/** Says that an agent does not run what these configuration files say. */
export function changedFilesText(paths: readonly string[]): string {
  return `${joinNames(paths)} ${paths.length === 1 ? 'has' : 'have'} changed since the agent loaded its configuration.`;
}
