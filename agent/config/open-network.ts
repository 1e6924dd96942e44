/**
 * Decides whether an agent lets strangers in, and what follows from that. DNS and the status page are public on
 * purpose, and the port for remote agents always needs a certificate.
 */
import { ExpectedError } from '../../proto/errors.ts';
import { formatAddress, isLoopback } from '../../proto/parse/address.ts';
import type { Meta } from '../../proto/runtime/store/data-dir.ts';
import type { AgentConfig } from './agent-config.ts';

/** Returns what another machine can do without a key, certificate or token, and the setting that prevents it. */
export function openingsOf(config: AgentConfig): string[] {
  const { bind, ports, acl } = config;
  const isApiOpen = acl?.defaultPolicy !== 'deny';
  const needsAcl = 'without a token (set acl.enabled, and acl.default_policy: deny)';
  const on = (hosts: readonly string[], port: number, isOpen: boolean, what: string, lacks: string) => {
    const host = hosts.find((each) => !isLoopback(each));
    return isOpen && host && port !== -1 ? [`${what} on ${formatAddress({ host, port })} ${lacks}`] : [];
  };
  return [
    ...on([bind.host], ports.serf, config.encrypt === null, 'join', 'without a key (set encrypt)'),
    ...on(
      [bind.host],
      ports.server,
      config.server && !config.tls?.verifyIncoming,
      'act as a server',
      'without a certificate (set tls.internal_rpc.verify_incoming)',
    ),
    ...on(config.clientHosts, ports.http, isApiOpen, 'use the API', needsAcl),
    ...on(config.httpsHosts, ports.https, isApiOpen && !config.httpsVerifyIncoming, 'use the API', needsAcl),
    ...on(config.readOnlyHosts, ports.readOnly, isApiOpen, 'read the API', needsAcl),
  ];
}

function dangerOf(config: AgentConfig): string | null {
  const openings = config.trustsNetwork ? [] : openingsOf(config);
  return openings.length === 0 ? null : `any machine on the network can ${openings.join(', and ')}`;
}

/**
 * Throws BAD_REQUEST if the agent must not run with this configuration. `meta` is undefined before the first
 * start. An agent that was already open under an earlier release may run, because an upgrade must not split a
 * cluster.
 */
export function refuseOpenNetwork(config: AgentConfig, meta: Meta | undefined): void {
  const danger = dangerOf(config);
  if (danger === null || (meta !== undefined && !meta.refusesOpenNetwork)) return;
  throw new ExpectedError(
    'BAD_REQUEST',
    `the agent does not run with this configuration, because ${danger}. Run \`sudo rollcall init\` on the first server and \`sudo rollcall enroll TOKEN\` on other hosts, which set up a secure cluster. Or listen only on 127.0.0.1 (--bind, --client). If you trust every machine that can reach this one, set \`trust_network: true\`.`,
    { status: 500 },
  );
}

/** Returns the problem of an open agent that runs nevertheless, or null. */
export function openNetworkProblem(config: AgentConfig): string | null {
  const danger = dangerOf(config);
  if (danger === null) return null;
  return `This agent is open to strangers: ${danger}. Either secure all hosts and restart them, as docs/how-to/upgrade.md says under "Secure an open cluster"; \`rollcall init\` does that for a new cluster. Or, if you trust every machine that can reach this one, add \`trust_network: true\` to its configuration and run \`sudo rollcall reload\`.`;
}
