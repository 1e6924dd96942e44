/** The check types whose run is one request, so that the duration of the run is a response time. */
export const requestTypes: readonly string[] = ['http', 'grpc', 'h2ping', 'dns', 'tcp', 'snmp'];

/** Returns which series of measured values is the response time of a check type, or null if none is. */
export function responseSeriesOf(type: string): { name: string; unit: string; unitMs: number } | null {
  if (type === 'icmp') return { name: 'rtt', unit: 'ms', unitMs: 1 };
  return requestTypes.includes(type) ? { name: '', unit: 's', unitMs: 1_000 } : null;
}

/** The check types that test an address. The types whose response time says most about it are first. */
export const networkTypes: readonly string[] = [...requestTypes, 'icmp', 'tls', 'udp'];
