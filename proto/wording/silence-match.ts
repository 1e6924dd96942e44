import type { SilenceMatch } from '../schema/rpc/silences.ts';

/** Returns the patterns of a silence as people read them, such as `node=web-1 check=disk`. */
export function silenceMatchText({ node, service, check, tag, labels }: SilenceMatch): string {
  return [...Object.entries({ node, service, check, tag }), ...Object.entries(labels)]
    .flatMap(([name, pattern]) => (pattern === '' ? [] : `${name}=${pattern}`))
    .join(' ');
}
