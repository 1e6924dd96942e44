/** Decides through which HTTP proxy a remote host enrolls, and later connects. */
import { readNoProxy } from '../../../checks/host/network/http-proxy.ts';
import { parseProxy, proxyProblem } from '../../../proto/remote/url.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

export interface ProxySources {
  /** The value of `--proxy`, where `none` stands for a direct connection. */
  readonly option: string | undefined;
  /** `remote.proxy` in a configuration file that the operator has written. */
  readonly configured: string | null;
  readonly env: Io['env'];
  /** The proxy that an earlier run has saved. */
  readonly saved: string | null;
}

/**
 * Returns the proxy for these URLs, or null for none. Throws an `Exit` for an invalid proxy, without
 * repeating it.
 */
export function chooseProxy(
  { option, configured, env, saved }: ProxySources,
  urls: readonly string[],
): string | null {
  if (configured !== null) {
    if (option === undefined) return configured;
    throw new Exit(exitUsage, 'the configuration sets remote.proxy: remove it there, or leave out --proxy');
  }
  if (option !== undefined) return option === 'none' ? null : valid('--proxy', option);
  const variable = env.HTTPS_PROXY || env.https_proxy;
  const isDirect = readNoProxy(env);
  return variable && !urls.every((url) => isDirect(new URL(url))) ? valid('HTTPS_PROXY', variable) : saved;
}

/** Returns the address of a proxy without its user and password. */
export function proxyText(proxy: string): string {
  return parseProxy(proxy).host;
}

function valid(source: string, proxy: string): string {
  const problem = proxyProblem(proxy);
  if (problem !== null) throw new Exit(exitUsage, `${source} ${problem}`);
  return proxy;
}
