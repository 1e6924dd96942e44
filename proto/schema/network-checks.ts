/** The check types whose run is one request, so that the duration of the run is a response time. */
export const requestTypes: readonly string[] = ['http', 'grpc', 'h2ping', 'dns', 'tcp', 'snmp'];

/** The check types that test an address. The types whose response time says most about it are first. */
export const networkTypes: readonly string[] = [...requestTypes, 'icmp', 'tls', 'udp'];
