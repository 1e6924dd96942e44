/** Names what a check has found, so that the servers can distinguish a further fault from a changed number. */
import { hash } from 'node:crypto';
import type { CheckCause } from '../proto/schema/check-cause.ts';
import { findingsMax } from '../proto/schema/check-cause-kinds.ts';
import { withoutQuantities } from '../proto/text/quantities.ts';

export function causeWith(findings: readonly string[], kind: CheckCause['kind'] = 'other'): CheckCause {
  return { kind, findings: [...new Set(findings)].slice(0, findingsMax) };
}

/**
 * Returns the name of a finding about particular things, such as the disks that have failed. Numbers in the
 * `details` do not count. The details are hashed, because they may be long or secret.
 */
export function findingAbout(name: string, ...details: readonly unknown[]): string {
  return `${name} ${hash('sha256', withoutQuantities(JSON.stringify(details))).slice(0, 8)}`;
}
