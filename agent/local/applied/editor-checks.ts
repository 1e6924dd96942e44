/** Runs the checks of editors so that no other program resolves a name, which would bypass the address rules. */
import { isIPv4 } from 'node:net';
import type { CheckResult, CheckType, RunContext } from '../../../checks/types/check-type.ts';
import type { CheckHost } from '../../../checks/types/index.ts';
import { networkFailure } from '../../../checks/types/network-failure.ts';
import { refusal } from '../../../checks/types/refused.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';

/** The checks that have had a response. Until then, a failure may only mean that this host needs its proxy. */
const reachedDirectly = new WeakSet<CheckSpec>();

/** `host` and `type` must already be restricted to the allowed addresses. */
export async function runForEditor(
  { addressesOf, hasProxyFor }: Pick<CheckHost, 'addressesOf' | 'hasProxyFor'>,
  type: CheckType<CheckSpec>,
  spec: CheckSpec,
  context: RunContext,
): Promise<CheckResult> {
  if (spec.type === 'http') {
    const result = await type.run({ ...spec, proxy: null }, context);
    if (!result.details?.error) reachedDirectly.add(spec);
    if (reachedDirectly.has(spec) || spec.proxy === null || !hasProxyFor?.(spec.url)) return result;
    const output = `${result.output} (the checks of an editor do not use the proxy of this host)`;
    return { ...result, output, cannotCheck: true };
  }
  if (spec.type !== 'icmp') return type.run(spec, context);
  if (addressesOf === undefined) return refusal('this host cannot resolve names');
  return addressesOf(spec.host, context, spec.ipVersion).then(
    // Many hosts have no route for IPv6.
    (addresses) => type.run({ ...spec, host: addresses.find(isIPv4) ?? addresses[0]! }, context),
    (error: unknown) => networkFailure(error, (message) => `ICMP ${spec.host}: ${message}`),
  );
}
