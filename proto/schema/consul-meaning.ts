/**
 * The defaults in which Consul differs from rollcall. Consul's users and libraries rely on them, so a check from
 * an HCL or JSON file of an agent, or from Consul's HTTP API, gets them as explicit settings.
 */
import type { CheckSpec } from './definitions/check-types.ts';

/** The parts of a `CheckDefinition` on which its meaning depends. */
interface Check {
  readonly spec: CheckSpec;
  readonly serviceId: string;
  readonly affectsDiscovery?: boolean;
}

/** Returns the keys that give a check Consul's meaning. A key that the check sets itself wins. */
export function consulKeysFor({ spec, serviceId, affectsDiscovery = true }: Check): {
  warning_exit_codes?: number[];
  allow_incomplete_body?: true;
  trust_redirects?: true;
  method?: string;
  allow_silence?: true;
  affects_discovery?: true;
} {
  return {
    ...((spec.type === 'script' || spec.type === 'docker') && { warning_exit_codes: [1] }),
    ...(spec.type === 'http' && !spec.assertion && { allow_incomplete_body: true }),
    // Without any of these, a redirect has nothing to withhold.
    ...(spec.type === 'http' &&
      spec.followRedirects &&
      (spec.headers.length > 0 || spec.body !== '' || spec.url.includes('@')) && { trust_redirects: true }),
    // Consul has no `assert.body`, so `body` is meant to be sent.
    ...(spec.type === 'http' && spec.body !== '' && { method: spec.method }),
    ...(spec.type === 'udp' && spec.expect === undefined && { allow_silence: true }),
    ...(serviceId === '' && affectsDiscovery && { affects_discovery: true }),
  };
}

/**
 * Adds these keys to a parsed check. A check of the HTTP API may have been saved without them. The other keys
 * only lift a refusal, or name what parsing has already given the check.
 */
export function withConsulMeaning<Definition extends Check>(definition: Definition): Definition {
  const keys = consulKeysFor(definition);
  const added = {
    ...(keys.warning_exit_codes && { warningExitCodes: keys.warning_exit_codes }),
    ...(keys.allow_incomplete_body && { allowsIncompleteBody: true }),
    ...(keys.trust_redirects && { trustsRedirects: true }),
  };
  return Object.keys(added).length > 0
    ? { ...definition, spec: { ...added, ...definition.spec } }
    : definition;
}
