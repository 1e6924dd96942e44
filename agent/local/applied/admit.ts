/**
 * Decides whether this host runs a check that was distributed with `rollcall apply`. The decision rests only
 * on the check's definition and this host's own policy, not on anything that the servers claim about the
 * check. The servers can only restrict a check further.
 */

import { needsCertificate } from '../../../checks/types/certificate-expiry.ts';
import type { HttpSpec } from '../../../checks/types/http.ts';
import { isKnownType } from '../../../checks/types/index.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import { loadSafely } from '../../../proto/runtime/open-files.ts';
import { refusalOf, rightsNeeded, tooOldText } from '../../../proto/schema/applied-rights.ts';
import type { FleetCheckDefinition } from '../../../proto/schema/definitions/applied.ts';
import type { CheckDefinition, CheckSpec } from '../../../proto/schema/definitions.ts';
import { refused } from '../../../proto/schema/refused-check.ts';
import { parseCron } from '../../../proto/time/cron.ts';
import { commandLevels } from '../../../proto/version.ts';
import type { HostPolicy } from './host-policy.ts';

/**
 * Returns the definition to run: the check with its `${…}` references resolved, or a placeholder of type
 * `refused` that gives the reason.
 */
export async function admit(
  { definition, source, level = 0, isRestricted }: FleetCheckDefinition,
  policy: HostPolicy,
): Promise<CheckDefinition> {
  // Running the check without the keys that this version does not know could report a failing service as
  // passing.
  if (level > commandLevels.supported) return refused(definition, tooOldText);
  const rights = rightsNeeded(definition.spec, source ?? '');
  if (isRestricted && rights.length > 0)
    return refused(definition, 'the checks of an editor may not use programs, files or variables');
  const reason = refusalOf(policy, rights) ?? whyUnable(definition);
  if (reason !== null) return refused(definition, reason);
  if (isRestricted)
    return { ...definition, spec: { ...definition.spec, applied: { secrets: [], isRestricted } } };
  if (source === undefined) return marked(definition, definition.spec, []);
  // Imported lazily, because the module loads the schemas, which take 12 MiB. Only hosts that allow
  // `${env:…}` or `${file:…}` references in checks get here.
  const { resolveCheck } = await loadSafely(() => import('./resolve-check.ts'));
  const resolved = await resolveCheck(source, policy);
  return 'reason' in resolved
    ? refused(definition, resolved.reason)
    : marked(definition, resolved.spec, resolved.secrets);
}

/**
 * Admits all checks of one target, and lets its `http` checks bypass caches and warn of expiring
 * certificates. The agent decides that, because only the agent knows the values of `${env:…}` and `${file:…}`.
 */
export async function admitTarget(
  checks: readonly FleetCheckDefinition[],
  policy: HostPolicy,
): Promise<CheckDefinition[]> {
  const definitions: CheckDefinition[] = [];
  for (const check of checks) definitions.push(await admit(check, policy));
  const except = definitions.flatMap(({ spec }) =>
    spec.type === 'tls' ? (URL.parse(`https://${formatAddress(spec.target)}`)?.host ?? []) : [],
  );
  return definitions.map((definition) => {
    const { spec } = definition;
    if (spec.type !== 'http') return definition;
    const watches =
      !spec.tls.skipVerify && !spec.assertion?.ignoresExpiry && !needsCertificate(spec.assertion);
    const own: HttpSpec = { ...spec, isOfTarget: true, ...(watches && { watchesCertificates: { except } }) };
    return { ...definition, spec: own };
  });
}

function whyUnable({ spec, cron }: CheckDefinition): string | null {
  if (!isKnownType(spec.type)) return `this version of rollcall has no checks of type ${spec.type}`;
  const schedule = cron && parseCron(cron.expression, cron.timezone);
  return schedule?.ok === false ? `its schedule is not valid on this host: ${schedule.message}` : null;
}

function marked(definition: CheckDefinition, spec: CheckSpec, secrets: readonly string[]): CheckDefinition {
  return { ...definition, spec: { ...spec, applied: { secrets } } };
}
