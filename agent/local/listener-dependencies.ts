/**
 * Ties the warning about connections that wait at a port to the checks that connect there. While such a check is
 * critical, its message has told of the frozen program, and the warning is held back. That does not apply to a
 * program whose own check finds a freeze: see `program-checks.ts`.
 */
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../proto/parse/address.ts';
import { coveredBy, type Dependency } from '../../proto/schema/check-labels.ts';
import type { CheckDefinition, CheckSpec } from '../../proto/schema/definitions.ts';

const dependenciesMax = 16;

/** `listener` is a port or the path of a Unix socket. */
export function dependenciesOfListener(listener: string, checks: readonly CheckDefinition[]): Dependency[] {
  const roots = checks.filter((check) => programOf(check).includes(listener));
  if (roots.some(({ spec }) => spec.type !== 'listening')) return [];
  // A `listening` check passes while its program is frozen. A site in front of that program does not.
  const needsRoot = ({ check }: Dependency) => roots.some(({ id }) => id === check);
  return checks
    .filter(({ spec, dependsOn = [] }) => connectsTo(spec, listener) || dependsOn.some(needsRoot))
    .slice(0, dependenciesMax)
    .map(({ id }) => ({ node: '', service: '', check: id }));
}

/** Returns what the check covers. A service covers nothing, because it must not hide the crash of nginx. */
export function programOf({ labels, serviceId, itemOf }: CheckDefinition): string[] {
  return serviceId === '' && itemOf === undefined ? coveredBy(labels) : [];
}

export function connectsTo(spec: CheckSpec, listener: string): boolean {
  if (spec.type === 'script') {
    const after = (flags: RegExp) => spec.args.find((_, at) => flags.test(spec.args[at - 1] ?? ''));
    if (listener.startsWith('/')) return spec.args.includes(listener);
    return after(/^(-p|-P|--port)$/) === listener && isHere(after(/^(-h|-H|--host)$/) ?? 'localhost');
  }
  if (spec.type === 'tcp' || spec.type === 'tls')
    return String(spec.target.port) === listener && isHere(spec.target.host);
  const url = spec.type === 'http' ? URL.parse(spec.url) : null;
  return (
    url !== null &&
    (url.port || (url.protocol === 'https:' ? '443' : '80')) === listener &&
    isHere(url.hostname)
  );
}

export function isHere(host: string): boolean {
  const address = host.replace(/^\[|\]$/g, '');
  if (address === 'localhost' || isLoopback(address)) return true;
  try {
    return Object.values(networkInterfaces()).some((all) => all?.some((own) => own.address === address));
  } catch {
    // Without a free file descriptor, the problem is only not held back.
    return false;
  }
}
