/** Asks the programs of this host, with the same clients as the agent's checks. */
import { randomUUID } from 'node:crypto';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { closeCleanly } from '../../../checks/host/network/connect.ts';
import { withinDeadline } from '../../../checks/host/network/deadline.ts';
import { connect } from '../../../checks/host/network/dialer.ts';
import { timeoutError } from '../../../checks/host/network/network-error.ts';
import { quitCommands } from '../../../checks/host/network/starttls.ts';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { runOnce } from '../../../checks/run-once.ts';
import { type CheckResult, critical } from '../../../checks/types/check-type.ts';
import { defaultHeaders } from '../../../checks/types/http.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import type { HttpResponse } from '../../../proto/runtime/check-host.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { LightAbortController, type LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { parseCheckDefinition, type StarttlsProtocol } from '../../../proto/schema/definitions.ts';

/** Keys of a check, as in a configuration file. */
export type CheckKeys = Readonly<Record<string, unknown>>;

export interface Certificate {
  readonly fingerprint: string;
  /** The host names in the certificate, in lower case and without patterns. */
  readonly names: readonly string[];
  readonly hasExpired: boolean;
}

/** In each method, `name` is the name to ask for, or '' for none. No method verifies a certificate itself. */
export interface Probes {
  /** Runs a check once. */
  run(keys: CheckKeys): Promise<CheckResult>;
  /** Resolves with undefined if the TLS handshake fails. */
  certificate(target: Endpoint, name: string, starttls?: StarttlsProtocol): Promise<Certificate | undefined>;
  /** Follows no redirect, and keeps the start of the body. Rejects if there is no response. */
  get(url: string, name: string): Promise<Pick<HttpResponse, 'status' | 'headers' | 'body'>>;
}

const timeoutMs = 10_000;
const handshakeTimeoutMs = 5_000;
const outputBytesMax = 4_096;

/** Whether a text is a name that can be sent. Patterns, variables and references are not. */
export function isPlainName(text: string): boolean {
  return /^\w[\w.-]{0,252}$/.test(text);
}

/** Returns the name for the TLS handshake, which must not be an IP address. */
export function serverNameOf(name: string): string {
  return isIP(name) === 0 ? name : '';
}

/** Returns the key of a check that sends the name in the handshake, if the name can be sent. */
export function sniKey(name: string) {
  return serverNameOf(name) === '' ? {} : { tls_server_name: name };
}

/** Call `stop` at the end, which kills the processes that scripts have left behind. */
export function realProbes(): Probes & { stop(): Promise<void> } {
  const host = realCheckHost(`discover-${randomUUID()}`);
  // Only alias and clock checks need the rest of `CheckHost`, and they are never proposed.
  const runner = { clock: host.clock, checkTypes: checkTypes(host as CheckHost) };
  const lookup = hostLookup();
  const files = { caFile: '', certFile: '', keyFile: '' };
  const tlsFor = (name: string) => ({ ...files, serverName: serverNameOf(name), skipVerify: true });
  return {
    async run(keys) {
      const parsed = parseCheckDefinition({ id: 'proposal', interval: '1m', ...keys });
      if (!parsed.ok) return critical(parsed.errors[0]!.message);
      return runOnce(runner, parsed.definition, outputBytesMax, new LightAbortController());
    },
    async certificate(target, name, starttls) {
      const request = { target, tls: tlsFor(name), starttls, timeoutMs: handshakeTimeoutMs };
      const handshake = async (signal: LightAbortSignal) => {
        const socket = (await connect(request, lookup, signal)) as TLSSocket;
        const { fingerprint256: fingerprint, subjectaltname = '', valid_to } = socket.getPeerCertificate();
        await closeCleanly(socket, starttls && quitCommands[starttls], signal);
        const names = subjectaltname.split(', ').map((entry) => entry.replace(/^DNS:/, '').toLowerCase());
        const hasExpired = Date.parse(valid_to) < Date.now();
        return { fingerprint, names: names.filter(isPlainName), hasExpired };
      };
      return withinDeadline(request, () => timeoutError('tcp', target), handshake).catch(() => undefined);
    },
    get(url, name) {
      const headers = [...defaultHeaders, ...(name === '' ? [] : [['Host', name] as const])];
      const limits = { timeoutMs, bodyBytesMax: 512, redirectsMax: 0, proxy: null };
      return host.http.request({ method: 'GET', url, headers, body: '', tls: tlsFor(name), ...limits });
    },
    stop: () => host.sandbox.stop(),
  };
}
