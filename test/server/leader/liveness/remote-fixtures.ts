/** Remote hosts in a state machine. */
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { applicant, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { FsmHarness, identityOf } from '../../fsm-harness.ts';

export function harnessAtLevel2(): FsmHarness {
  const harness = new FsmHarness();
  return harness;
}

export function enrollRemote(harness: FsmHarness, node: string, site?: string): void {
  const secret = `join-${site}`;
  const token = {
    ...joinTokenOf(secret, { services: ['till'], ...(site && { site }) }),
    role: 'remote' as const,
  };
  harness.commit({ kind: 'joinToken.create', token });
  const { host, joinSecretHash } = applicant(node, secret);
  const enrolling = { host: { ...host, role: 'remote' as const }, joinSecretHash, ...tokenFields() };
  harness.commit({ kind: 'enrollment.enroll', ...enrolling });
}

export function remoteIdentityOf(
  node: string,
  { failedAfterMs = 60_000, sleeps = false } = {},
): AgentIdentity {
  return { ...identityOf(node), settings: { remote: { failedAfterMs, sleeps } } };
}

export function addRemote(harness: FsmHarness, identity: AgentIdentity, site?: string): void {
  enrollRemote(harness, identity.node, site);
  harness.commit({ kind: 'node.alive', identity, incarnation: 0 });
}
