/** Converts each type of Kuma's monitors to the keys of a check type. The first key names the type. */
import { isIPv4 } from 'node:net';
import { formatAddress } from '../../../proto/parse/address.ts';
import { httpKeys, kumaHeaders } from './http.ts';
import type { Kuma, Monitor } from './schema.ts';
import { duration, type Keys, listOf, type Note, Unconvertible, urlOf } from './values.ts';

const useScript = 'run its client in a script check (docs/how-to/monitor-containers-and-programs.md)';

const defaultPorts: Record<string, number> = {
  'postgres:': 5432,
  'postgresql:': 5432,
  'mysql:': 3306,
  'redis:': 6379,
  'rediss:': 6379,
  'mongodb:': 27017,
  'sqlserver:': 1433,
  'oracledb:': 1521,
  'mqtt:': 1883,
  'mqtts:': 8883,
  'smtp:': 25,
  'http:': 80,
  'ws:': 80,
  'https:': 443,
  'wss:': 443,
};
const starttlsByPort: Record<number, string> = { 25: 'smtp', 587: 'smtp', 2525: 'smtp', 143: 'imap' };

/** Reads only the columns of the monitor's type, because the other columns keep their earlier values. */
export function checkKeys(monitor: Monitor, note: Note, kuma: Kuma): Keys {
  const { type, database_connection_string: connection } = monitor;
  const timeout = duration(monitor.timeout > 0 ? monitor.timeout : monitor.interval * 0.8);
  const onlyPort = (address: unknown, port?: number) => onlyPortKeys(type, String(address), note, port);
  switch (type) {
    case 'http':
    case 'keyword':
    case 'json-query':
      return { ...httpKeys(monitor, note, kuma), timeout };
    case 'real-browser':
      note('The page is requested without a browser. Add assert.body with a text that it must contain.');
      return { http: monitor.url, header: kumaHeaders, assert: { status: '200-399' }, timeout };
    case 'port':
      return portKeys(monitor, note);
    case 'ping':
      return { icmp: monitor.hostname.trim().replace(/^\[|\]$/g, ''), timeout };
    case 'dns':
      return dnsKeys(monitor, note);
    case 'snmp':
      return snmpKeys(monitor, note);
    case 'docker':
      note(
        'A container that somebody has stopped is critical only after 5 minutes. On its host, run "rollcall enroll --allow containers" and restart the agent.',
      );
      return { container: monitor.docker_container };
    case 'system-service':
      note('A unit that somebody has stopped is critical only after 5 minutes.');
      return { os_service: monitor.system_service_name.trim() };
    case 'postgres':
    case 'mysql':
    case 'redis':
    case 'mongodb':
    case 'oracledb':
      return onlyPort(connection);
    case 'sqlserver':
      return onlyPort(
        /(?:^|;)\s*(?:Server|Data Source)=(?:tcp:)?([^;]*)/i.exec(connection)?.[1]?.replace(/, */, ':') ?? '',
      );
    case 'smtp':
    case 'mqtt':
      return onlyPort(monitor.hostname, monitor.port);
    case 'websocket-upgrade':
      return onlyPort(monitor.url);
    case 'grpc-keyword':
      return onlyPort(monitor.grpc_url);
    case 'rabbitmq':
      return onlyPort(listOf(monitor.rabbitmq_nodes)[0]);
    case 'kafka-producer':
      return onlyPort(listOf(monitor.kafka_producer_brokers)[0]);
    case 'manual':
      throw new Unconvertible('Its status is set by hand. Post a notice on the status page instead.');
    default:
      throw new Unconvertible(`rollcall has no check of the type ${type}. Instead, ${useScript}.`);
  }
}

function addressOf(host: string, port: number): string {
  return formatAddress({ host: host.trim().replace(/^\[|\]$/g, ''), port });
}

function onlyPortKeys(type: string, address: string, note: Note, givenPort = 0): Keys {
  // After a `?`, an `@` may be a part of a password in the query, or end a password that contains the `?`.
  if (/\?.*=.*@/.test(address))
    throw new Unconvertible(`rollcall cannot separate its host from its password. Instead, ${useScript}.`);
  // Remove the login first, because a password may contain characters that end the host of a URL.
  const url = urlOf(
    address.includes('://') ? address.replace(/\/\/[^/]*:.*@/, '//') : `${type}://${address}`,
  );
  const port = givenPort || Number(url.port) || defaultPorts[url.protocol];
  if (!port || !url.hostname)
    throw new Unconvertible(`rollcall cannot find its host and port. Instead, ${useScript}.`);
  const tcp = addressOf(url.hostname, port);
  note(
    `Only the port ${tcp} is checked, so it passes even if every request fails. For a full check, ${useScript}.`,
  );
  return { tcp };
}

function portKeys(monitor: Monitor, note: Note): Keys {
  const address = addressOf(monitor.hostname, monitor.port);
  const security = monitor.expiry_notification ? monitor.smtp_security : '';
  const starttls = security === 'starttls' ? starttlsByPort[monitor.port] : undefined;
  if (!['', 'none'].includes(monitor.expected_tls_alert))
    note('Only the port is checked, and not the expected TLS alert. Use a script check for that.');
  // In Kuma, a certificate is not down before it has expired.
  else if (security === 'secure' || starttls) return { tls: address, starttls, critical: 0 };
  else if (security === 'starttls')
    note(
      'Only the port is checked. For its certificate, add a tls check that names the protocol in starttls.',
    );
  return { tcp: address };
}

function dnsKeys(monitor: Monitor, note: Note): Keys {
  const { dns_resolve_type: type } = monitor;
  const name = monitor.hostname.trim();
  if (['CAA', 'SOA'].includes(type) || (type === 'PTR' && !isIPv4(name)))
    throw new Unconvertible(
      `rollcall cannot ask for this ${type} record. Run dig in a script check instead.`,
    );
  const [server, ...others] = monitor.dns_resolve_server.match(/[^\s,]+/g) ?? [];
  if (others.length > 0) note(`Only the name server ${server} is asked. Add a check for each other one.`);
  const conditions = listOf(monitor.conditions);
  const { operator, value } = Object(conditions[0]);
  // Kuma compares only the host name of an MX or SRV record, and rollcall also its numbers.
  const isExact = conditions.length === 1 && operator === 'equals' && !['MX', 'SRV'].includes(type);
  if (conditions.length > 0 && !isExact)
    note(
      `Any ${type} record passes, because the conditions are not converted. List the whole records in dns_expect.`,
    );
  return {
    dns: type === 'PTR' ? `${name.split('.').reverse().join('.')}.in-addr.arpa` : name,
    dns_type: type,
    dns_server: server && addressOf(server, monitor.port || 53),
    dns_expect: isExact ? [value] : undefined,
  };
}

function snmpKeys(monitor: Monitor, note: Note): Keys {
  if (monitor.snmp_version !== '2c')
    throw new Unconvertible('Only SNMP v2c is converted. Add an snmp check by hand, with v2c or v3.');
  const isExact = monitor.json_path_operator === '==' && ['', '$'].includes(monitor.json_path);
  if (!isExact)
    note('Any value passes, because the condition is not converted. Set snmp_expect or critical.');
  return {
    snmp: addressOf(monitor.hostname, monitor.port || 161),
    // Kuma stores the community in this column.
    snmp_community: monitor.radius_password,
    snmp_oid: monitor.snmp_oid,
    snmp_expect: isExact ? monitor.expected_value : undefined,
  };
}
