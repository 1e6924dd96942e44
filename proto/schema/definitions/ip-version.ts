/** The key `ip_version`, which all network checks have. */
import { isIP } from 'node:net';
import * as z from 'zod';
import type { Refuse } from './fields.ts';

export type IpVersion = 4 | 6;

export const ipVersionKey = z
  .literal([4, 6])
  .optional()
  .describe(
    'Connect only over IPv4 (4) or only over IPv6 (6). A name without such an address is a failure. Default: any address of the name will do.',
  );

/** Returns the field `ipVersion` of a spec, or no field. `host` is the name or address that the check connects to. */
export function ipVersionOf(
  { ip_version: ipVersion }: { readonly ip_version?: IpVersion | undefined },
  host: string,
  refuse: Refuse,
): { readonly ipVersion?: IpVersion } {
  if (ipVersion === undefined) return {};
  const ofAddress = isIP(host.replace(/^\[|\]$/g, ''));
  if (ofAddress !== 0 && ofAddress !== ipVersion)
    refuse('ip_version', `is ${ipVersion}, but ${host} is an IPv${ofAddress} address`);
  return { ipVersion };
}
