/** The three services and ten checks of each host. */
export const ttlCheckIds = Array.from({ length: 9 }, (_, at) => `ttl-${at}`);
export const checkIds = ['http', ...ttlCheckIds];

/** The number of the service that a check belongs to. */
export function serviceOf(checkId: string): number {
  return checkIds.indexOf(checkId) % 3;
}

/** 100 characters that differ from change to change. */
export function outputOf(status: string): string {
  return `${status} at ${performance.now()} `.padEnd(100, '.');
}

/**
 * The configuration of a real agent. Its TTL checks belong to the node, because the tokens of a host may not
 * write services.
 */
export function agentConfig(serviceNames: readonly string[], url: string): object {
  const http = { id: 'http', name: 'http', http: url, interval: '60s', timeout: '50s' };
  return {
    services: serviceNames.map((name, at) => ({
      id: `s${at}`,
      name,
      port: 8_080 + at,
      tags: ['v1'],
      checks: at === serviceOf('http') ? [http] : [],
    })),
    checks: ttlCheckIds.map((id) => ({
      id,
      name: id,
      ttl: '240h',
      status: 'passing',
      affects_discovery: true,
    })),
  };
}
