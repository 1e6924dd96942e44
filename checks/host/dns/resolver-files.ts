/** Reads the files that configure name resolution: hosts(5), resolv.conf(5) and nsswitch.conf(5). */

import { readFile, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { sharePending } from '../../../proto/runtime/tasks/share-pending.ts';
import { findOpenFileError } from '../../open-file-limits.ts';

export interface Address {
  readonly address: string;
  readonly family: 4 | 6;
}

/** Parses an IP address. Returns null if the text is not an IP address. */
export function addressOf(text: string): Address | null {
  const family = isIP(text);
  return family === 0 ? null : { address: text, family: family as 4 | 6 };
}

export function parseHosts(text: string): Map<string, Address[]> {
  const names = new Map<string, Address[]>();
  for (const words of linesOf(text, /#.*/)) {
    const address = addressOf(words[0]!);
    if (address === null) continue;
    for (const alias of words.slice(1)) {
      const name = alias.toLowerCase();
      names.getOrInsert(name, []).push(address);
    }
  }
  return names;
}

export interface ResolvConf {
  /** The name servers. As in glibc, only the first three in the file are used. */
  readonly servers: readonly Endpoint[];
  readonly search: readonly string[];
  /** The `ndots` option: a name with fewer dots than this is tried with the search domains first. */
  readonly ndots: number;
  /** Time to wait for one server, in milliseconds. */
  readonly timeoutMs: number;
}

const serversMax = 3;

/**
 * Parses resolv.conf. If the file has no search list, the domain of `hostName` is used as the search list.
 */
export function parseResolvConf(text: string, hostName = '', port = 53): ResolvConf {
  const servers: Endpoint[] = [];
  let search: readonly string[] = hostName.split('.').slice(1).join('.').split(' ');
  const options = new Map<string, number>();
  for (const [key, ...values] of linesOf(text, /^\s*[#;].*/)) {
    if (key === 'nameserver' && isIP(values[0] ?? '') !== 0) servers.push({ host: values[0]!, port });
    if (key === 'search' || key === 'domain') search = values;
    if (key === 'options') {
      for (const [name, value] of values.map((option) => option.split(':')))
        options.set(name!, Number(value) || 0);
    }
  }
  return {
    servers: servers.length === 0 ? [{ host: '127.0.0.1', port }] : servers.slice(0, serversMax),
    search: search.map((domain) => domain.replace(/\.$/, '')).filter((domain) => domain !== ''),
    ndots: Math.min(options.get('ndots') ?? 1, 15),
    timeoutMs: Math.min(Math.max(options.get('timeout') ?? 5, 1), 30) * 1_000,
  };
}

/**
 * Result of looking up a name in one source, such as `files` or `dns`. The values are the status names of
 * nsswitch.conf.
 */
export type SourceStatus = 'SUCCESS' | 'NOTFOUND' | 'UNAVAIL' | 'TRYAGAIN';

export interface NameSource {
  readonly name: string;
  /** The results of this source that end the lookup, so that no further source is asked. */
  readonly final: ReadonlySet<SourceStatus>;
}

const statuses: readonly SourceStatus[] = ['SUCCESS', 'NOTFOUND', 'UNAVAIL', 'TRYAGAIN'];

/**
 * Returns the sources in the `hosts` line of nsswitch.conf, in order. The default without such a line is
 * `files` and `dns`.
 */
export function parseNsswitch(text: string): readonly NameSource[] {
  const line = linesOf(text, /#.*/).find(([key]) => key === 'hosts:' || key?.startsWith('hosts:'));
  const words = (line ?? ['hosts:', 'files', 'dns']).join(' ').slice('hosts:'.length);
  const sources: Array<{ name: string; final: Set<SourceStatus> }> = [];
  for (const [word, actions] of words.matchAll(/\[([^\]]*)\]|[^\s[]+/g)) {
    if (actions === undefined) sources.push({ name: word.toLowerCase(), final: new Set(['SUCCESS']) });
    else for (const action of actions.trim().split(/\s+/)) applyAction(sources.at(-1)?.final, action);
  }
  return sources;
}

/**
 * Applies an action such as `NOTFOUND=return` to a source's set of final results. With `!`, as in
 * `!UNAVAIL=return`, the action applies to all results except the named one.
 */
function applyAction(final: Set<SourceStatus> | undefined, action: string): void {
  const [, not, status, verb] = /^(!?)(\w+)=(\w+)$/.exec(action.toUpperCase()) ?? [];
  for (const each of statuses) {
    if ((each === status) === (not === '!')) continue;
    if (verb === 'RETURN') final?.add(each);
    else final?.delete(each);
  }
}

/** The words of each line that is not empty. */
function linesOf(text: string, comment: RegExp): string[][] {
  return text
    .split('\n')
    .map((line) => line.replace(comment, '').trim())
    .filter((line) => line !== '')
    .map((line) => line.split(/\s+/));
}

/** Time for which a file is assumed to be unchanged, so that not every run of a check calls `stat`. */
export const unchangedMs = 5_000;

/**
 * Returns a function that returns the parsed file, and reads the file again only when it has changed. A
 * missing or unreadable file counts as empty. If the process is out of file descriptors, the function rejects
 * instead, because the empty result would stay in the cache.
 */
export function cachedFile<Content>(
  path: string,
  parse: (text: string) => Content,
  read: (path: string, encoding: 'utf8') => Promise<string> = readFile,
): () => Promise<Content> {
  let cached: { readonly stamp: string; readonly content: Content } | null = null;
  let comparedAtMs = 0;
  const current = sharePending(async () => {
    const stamp = await stat(path).then(
      ({ mtimeMs, size, ino }) => `${mtimeMs} ${size} ${ino}`,
      () => 'missing',
    );
    if (cached?.stamp !== stamp) {
      cached = { stamp, content: parse(await read(path, 'utf8').catch(emptyUnlessShortage)) };
    }
    comparedAtMs = performance.now();
    return cached.content;
  });
  // Checks that start together share one call of `stat`.
  return async () =>
    cached !== null && performance.now() - comparedAtMs < unchangedMs ? cached.content : current(path);
}

function emptyUnlessShortage(error: unknown): string {
  if (findOpenFileError(error) !== undefined) throw error;
  return '';
}
