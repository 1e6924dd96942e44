/** The lines of `${context}`: the cause of the problems in a notification, or what still fails. */
import type { Alert } from '../notification.ts';
import { subjectOf } from './message-text.ts';

interface Causes {
  /** For each problem its failed parent, or ''. */
  readonly parents: readonly string[];
  /** Metadata that the failing nodes have in common. */
  readonly meta: readonly string[];
  readonly isOutage: boolean;
}

const namesMax = 5;

/** '' if nothing is known about the cause. */
export function causeText({ parents, meta, isOutage }: Causes): string {
  const names = listOf([...new Set(parents)].filter((name) => name !== ''));
  const lines: string[] = [];
  if (names !== '') lines.push(isOutage ? `Cause: ${names}` : `Waited for ${names}, which was down too`);
  if (meta.length > 0) lines.push(`The nodes have in common: ${listOf(meta)}`);
  return lines.join('\n');
}

export function stillFailingText(alerts: readonly Alert[]): string {
  return `Still failing: ${listOf(alerts.map(subjectOf))}`;
}

function listOf(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return `${names.slice(0, namesMax).join(', ')}${more}`;
}
