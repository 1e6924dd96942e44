/** Decides through which HTTP proxy a remote host enrolls, and later connects. */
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
  const excluded = (env.NO_PROXY || env.no_proxy || '').toLowerCase().split(/[\s,]+/);
  return variable && !urls.every((url) => isExcluded(url, excluded)) ? valid('HTTPS_PROXY', variable) : saved;
}

/** Returns the address of a proxy without its user and password. */
export function proxyText(proxy: string): string {
  return parseProxy(proxy).host;
}

/** As in curl, an entry of `NO_PROXY` is `*`, or a name that also covers its subdomains. */
function isExcluded(url: string, entries: readonly string[]): boolean {
  const host = `.${new URL(url).hostname}`;
  return entries.some(
    (entry) => entry === '*' || (entry !== '' && host.endsWith(`.${entry.replace(/^\./, '')}`)),
  );
}

function valid(source: string, proxy: string): string {
  const problem = proxyProblem(proxy);
  if (problem !== null) throw new Exit(exitUsage, `${source} ${problem}`);
  return proxy;
}
