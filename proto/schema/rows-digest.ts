/**
 * Computes a SHA-256 digest of an agent's services and checks, so that the agent and the servers can compare
 * their copies without sending them. The output of a check and its cause are not included, because the catalog
 * stores only those of the last status change, which may be older than the agent's.
 */

import { createHash } from 'node:crypto';
import { runAtOnce, type Work } from '../runtime/slices/scheduler.ts';
import type { OwnCheck, OwnService } from './catalog.ts';
import type { AgentIdentity } from './journal.ts';

type Comparable = Omit<OwnCheck, 'output' | 'resultCause'>;

/** Returns the digest in hexadecimal. It does not depend on the order of rows or keys. */
export function hashRows(...rows: Parameters<typeof hashRowsInSteps>): string {
  return runAtOnce(hashRowsInSteps(...rows));
}

/** Works like `hashRows`, and can pause after each row. */
export function* hashRowsInSteps(
  identity: AgentIdentity,
  services: readonly OwnService[],
  checks: readonly Comparable[],
): Work<string> {
  const hash = createHash('sha256');
  hash.update(canonical(identity));
  for (const service of byId(services)) {
    hash.update(`\nservice ${canonical(service)}`);
    yield;
  }
  for (const check of byId(checks)) {
    hash.update(`\ncheck ${canonical({ ...check, output: '', resultCause: undefined })}`);
    yield;
  }
  return hash.digest('hex');
}

function byId<Row extends { readonly id: string }>(rows: readonly Row[]): Row[] {
  return rows.toSorted((a, b) => (a.id < b.id ? -1 : Number(a.id > b.id)));
}

function canonical(value: object): string {
  return JSON.stringify(value, (_key, inner: unknown) => {
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}
