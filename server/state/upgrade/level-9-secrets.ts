/**
 * From level 9 on, a generated text in a URL, header or body is a secret too, so more definitions are withheld
 * from remote hosts. The upgrade must not stop a check, so it marks the definitions and remote hosts that exist.
 * See `proto/secrets/named-secrets.ts`.
 */
import { isExempt } from '../fsm/applied/withheld.ts';
import { type StepPart, was } from './step.ts';

export const secrets: StepPart = {
  formerRules: [was(isExempt, ({ exemption }) => exemption !== undefined)],
  migrate({ enrolledNodes, applied }) {
    const remoteHosts = [...enrolledNodes.values()].filter(({ role }) => role === 'remote');
    if (remoteHosts.length === 0) return;
    for (const host of remoteHosts) enrolledNodes.set(host.node, { ...host, predatesSecrecy: true });
    for (const rows of [applied.fleet_checks, applied.targets])
      for (const row of rows.values()) rows.set(row.name, { ...row, predatesSecrecy: true });
  },
};
