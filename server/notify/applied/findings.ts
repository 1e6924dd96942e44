/** Words what a server cannot use of the applied notification rules. */
import type { NotifyFindings } from '../../../proto/schema/rpc/notify.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';

/** The name in `NotifyFindings.refused` if a server cannot read the block, and therefore uses its files. */
export const allRules = 'the applied rules';

/** Returns one text for each finding, worded to follow "On SERVER, ". */
export function findingTexts({ refused, files }: NotifyFindings): string[] {
  const texts = refused.map(([name, reason]) => `${name} cannot be used, because ${reason}`);
  if (files.length === 0) return texts;
  return [
    ...texts,
    `\`notify\` in ${joinNames(files)} is ignored, because the applied rules win: remove it there and run \`rollcall reload\``,
  ];
}
