/**
 * Reads the TLS files of checks without blocking the agent, and caches what is built from them. See
 * `tls-context.ts`.
 */

import { X509Certificate } from 'node:crypto';
import type tls from 'node:tls';
import { LRUCache } from 'lru-cache';
import { type PemReader, trustedPems } from '../../../proto/runtime/network/trusted-pems.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { cachedFile } from '../dns/resolver-files.ts';
import { readTextFile } from '../path-access.ts';
import { createContext, type KeyKind, readPems } from './tls-context.ts';

/** The readers of the host's CA bundles, by path. There are at most six paths. */
const bundles = new Map<string, () => Promise<string>>();

function readerFor(signal?: LightAbortSignal): PemReader {
  return {
    named: (path) => readTextFile(path, signal),
    bundle: (path) => {
      if (!bundles.has(path)) bundles.set(path, cachedFile(path, String));
      return bundles.get(path)!();
    },
  };
}

/**
 * Cache of TLS contexts, each with the PEM texts and options that it was built from. Building a context is
 * slow: loading a host's 150 authorities takes 0.1 s.
 */
const contexts = new LRUCache<tls.SecureContext, readonly unknown[]>({ max: 32 });

/**
 * Returns the TLS context for these settings. The files that they name are read on every run, so that a
 * renewed certificate is used at once. `preferred` is the kind of key to ask for first; by default OpenSSL's
 * order applies. If `signal` fires while a file system hangs, this rejects with an error that names the
 * mount.
 */
export async function secureContext(
  settings: TlsSettings,
  signal?: LightAbortSignal,
  preferred?: KeyKind,
): Promise<tls.SecureContext> {
  const { allowLegacy = false } = settings;
  const pems = await readPems(settings, readerFor(signal));
  const inputs = [...pems, allowLegacy, preferred];
  const [known] = [...contexts].find(([, its]) => its.every((input, at) => input === inputs[at])) ?? [];
  const context = known ?? createContext(pems, allowLegacy, preferred);
  contexts.set(context, inputs);
  return context;
}

/** Cache of the certificates in each PEM text, because parsing a host's 150 authorities is slow. */
const parsedPems = new LRUCache<string, readonly X509Certificate[]>({
  max: 16,
  memoMethod: (pem) =>
    (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((text) => {
      try {
        return [new X509Certificate(text)];
      } catch {
        // A damaged entry in the bundle does not fail the handshake, so it must not fail the check here
        // either.
        return [];
      }
    }),
});

/**
 * Returns the certificates of the authorities that a check with these settings trusts. See `secureContext`
 * for `signal`.
 */
export async function trustedCertificates(
  settings: TlsSettings,
  signal: LightAbortSignal,
): Promise<X509Certificate[]> {
  const pems = await trustedPems(settings, readerFor(signal));
  return pems.flatMap((pem) => parsedPems.memo(pem));
}
