/** Whether an agent could open its ports. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6 } from 'node:net';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { listenOptions } from '../../../proto/runtime/network/sockets.ts';
import { codeOf, critical, orPassing, type Result, skipped } from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { listenAdvice } from '../../startup-errors.ts';
import { lockOwner } from '../host/folder-lock.ts';
import { testWithPortLock } from '../host/port-lock.ts';

export async function examinePorts(config: AgentConfig, mayUseLowPorts = false): Promise<readonly Result[]> {
  const results = await testWithPortLock(config, () => examineLockedPorts(config, mayUseLowPorts));
  return results ?? [skipped('An agent is starting, or another command is testing its ports.')];
}

async function examineLockedPorts(config: AgentConfig, mayUseLowPorts: boolean): Promise<readonly Result[]> {
  const { dataDir } = config;
  if (dataDir !== null && (await lockOwner(dataDir)) !== null) {
    return [
      skipped(
        'An agent with this data_dir is running or starting. Once it answers, `rollcall doctor` without options examines it.',
      ),
    ];
  }
  const ports = listenersOf(config).map(([, port]) => port);
  return orPassing(
    await listenProblems(config, mayUseLowPorts ? ['EACCES'] : []),
    `The ports ${ports.join(', ')} are free.`,
  );
}

/**
 * Opens and closes each port, so call it inside `testWithPortLock`. Errors with one of the `ignored` codes,
 * such as EADDRINUSE, are left out.
 */
export async function listenProblems(config: AgentConfig, ignored: readonly string[]): Promise<Result[]> {
  const problems: Result[] = [];
  for (const [key, port, hosts, protocols] of listenersOf(config)) {
    for (const host of hosts) {
      for (const protocol of protocols)
        problems.push(...(await tryListen(key, protocol, { host, port }, ignored)));
    }
  }
  return problems;
}

function listenersOf(config: AgentConfig) {
  const { ports, bind } = config;
  const listeners = [
    ['serf_lan', config.remote === null ? bind.port : -1, [bind.host], ['TCP', 'UDP']],
    ['server', config.server ? ports.server : -1, [bind.host], ['TCP']],
    ['remote', ports.remote, config.remoteHosts, ['TCP']],
    ['http', ports.http, config.clientHosts, ['TCP']],
    ['https', ports.https, config.httpsHosts, ['TCP']],
    ['read_only', ports.readOnly, config.readOnlyHosts, ['TCP']],
    ['status_page', ports.statusPage, config.statusPageHosts, ['TCP']],
    ['dns', ports.dns, config.dnsHosts, ['TCP', 'UDP']],
  ] as const;
  return listeners.filter(([, port]) => port !== -1);
}

async function tryListen(
  key: string,
  protocol: 'TCP' | 'UDP',
  at: Endpoint,
  ignored: readonly string[],
): Promise<Result[]> {
  const listener =
    protocol === 'TCP'
      ? createServer((socket) => socket.destroy()).listen(key === 'remote' ? listenOptions(at) : at)
      : createSocket(isIPv6(at.host) ? 'udp6' : 'udp4').bind(at.port, at.host);
  try {
    await once(listener, 'listening');
    return [];
  } catch (error) {
    const code = codeOf(error);
    if (ignored.includes(code)) return [];
    const message = `Cannot listen on ${protocol} ${formatAddress(at)} (ports.${key}): ${listenAdvice[code] ?? code}.`;
    return [
      critical(message, code === 'EADDRINUSE' ? `Find the program: ss -lntup sport = :${at.port}` : ''),
    ];
  } finally {
    listener.close();
  }
}
