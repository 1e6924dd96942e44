/**
 * Validates the rules that involve several configuration keys, and derives settings from other settings. It
 * works on the merged tree of all files, which keeps the source of each value, so each error names the file
 * that set the value.
 */

import { isIPv6 } from 'node:net';
import { isLoopback, isUnspecified } from '../../proto/parse/address.ts';
import { defaultPlace } from './defaults.ts';
import type { Problems } from './problems.ts';
import { checkRemote } from './remote-rules.ts';
import { checkAcl } from './settings/acl.ts';
import { checkEnrollment } from './settings/enrollment.ts';
import { checkGossipTiming } from './settings/gossip-timing.ts';
import { defaultRemoteHost } from './settings/listeners.ts';
import { checkNotify } from './settings/notify.ts';
import { checkHttps, checkTls } from './settings/tls.ts';
import { checkWatches } from './settings/watches.ts';
import type { HostFacts } from './sources/host-addresses.ts';
import {
  fromPlain,
  map,
  type Path,
  placeOfSource,
  placeOfValue,
  plainAt,
  type SourceObject,
  scalar,
  valueAt,
  withKey,
} from './sources/source-tree.ts';

export interface RuleContext {
  readonly dev: boolean;
  /** False if only some files are validated; missing settings may then be in other files. */
  readonly complete: boolean;
  /** See `LoadRequest.isEnrolling`. */
  readonly isEnrolling?: boolean | undefined;
}

/**
 * Returns the settings that come from the host itself: the host name as `node_name`. Configuration files and
 * flags override it.
 */
export function hostLayer(host: HostFacts): SourceObject {
  const name = host.hostname.replaceAll(/[^A-Za-z0-9._-]/g, '-').slice(0, 128);
  if (name === '') return map([], defaultPlace);
  return fromPlain({ node_name: name }, placeOfSource('host name')) as SourceObject;
}

/** Reports broken rules and returns the tree with derived settings. */
export function applyRules(merged: SourceObject, context: RuleContext, problems: Problems): SourceObject {
  const tree = deriveExpect(merged, problems);
  checkServer(tree, context, problems);
  checkDataDir(tree, context, problems);
  checkHost(tree, problems);
  checkGossipTiming(tree, problems);
  checkScripts(tree, problems);
  if (context.complete) checkAcl(tree, problems);
  checkWatches(tree, problems);
  if (context.complete) {
    checkTls(tree, plainAt(tree, ['server']) === true, problems);
    checkHttps(tree, problems);
    checkEnrollment(tree, problems);
    checkRemote(tree, problems);
    checkRemotePort(tree, context, problems);
    checkUnusedKeys(tree, problems);
  }
  checkNotify(tree, context, problems);
  return tree;
}

/** Converts `bootstrap: true`, which is Consul's older form, to `bootstrap_expect: 1`. */
function deriveExpect(tree: SourceObject, problems: Problems): SourceObject {
  const bootstrap = valueAt(tree, ['bootstrap']);
  if (plainAt(tree, ['bootstrap']) !== true || !bootstrap) return tree;
  const expect = valueAt(tree, ['bootstrap_expect'])!;
  if (expect.at.file === bootstrap.at.file && plainAt(tree, ['bootstrap_expect']) !== 1) {
    problems.error(
      bootstrap.at,
      ['bootstrap'],
      'cannot be combined with bootstrap_expect: remove one of them',
    );
  }
  return withKey(tree, 'bootstrap_expect', scalar(1, bootstrap.at));
}

function checkServer(tree: SourceObject, context: RuleContext, problems: Problems): void {
  const expect = Number(plainAt(tree, ['bootstrap_expect']));
  const expectAt = placeOfValue(tree, ['bootstrap_expect']);
  const server = plainAt(tree, ['server']) === true;
  if (!server && expect > 0 && context.complete) {
    problems.error(
      expectAt,
      ['bootstrap_expect'],
      'only servers bootstrap a cluster: set server: true (--server)',
    );
  }
  if (server && expect > 1 && expect % 2 === 0) {
    const message = `${expect} servers tolerate no more failed servers than ${expect - 1} do: use 3 or 5`;
    problems.warning(expectAt, ['bootstrap_expect'], message);
  }
  const joins = ['retry_join', 'start_join'].flatMap((key) => plainAt(tree, [key]) ?? []);
  if (server && expect !== 1 && joins.length === 0 && context.complete) {
    const message =
      'this server has no members to join: set retry_join (--join), or bootstrap_expect: 1 to be alone';
    problems.warning(placeOfValue(tree, ['server']), ['server'], message);
  }
}

function checkDataDir(tree: SourceObject, context: RuleContext, problems: Problems): void {
  const folder = valueAt(tree, ['data_dir']);
  if (context.dev && folder) {
    problems.warning(folder.at, ['data_dir'], 'has no effect with --dev, which stores nothing on disk');
  } else if (!context.dev && !folder && context.complete) {
    const message = 'is missing: set a data directory (--data-dir), or use --dev';
    problems.error(placeOfSource('configuration'), ['data_dir'], message);
  }
}

function checkRemotePort(tree: SourceObject, context: RuleContext, problems: Problems): void {
  const path = ['ports', 'remote'];
  if (plainAt(tree, path) === -1 || plainAt(tree, ['server']) !== true) return;
  if (!context.isEnrolling && valueAt(tree, ['enrollment', 'directory']) === undefined) {
    const message =
      'needs a cluster that was set up with `rollcall init`, because only certificates and ACLs protect this port';
    problems.error(placeOfValue(tree, path), path, message);
  } else if (valueAt(tree, ['remote', 'advertise_url']) === undefined) {
    const message =
      'is open, but remote agents do not learn the address of this server: set remote.advertise_url';
    problems.warning(placeOfValue(tree, path), path, message);
  }
}

/**
 * Reports keys that are set but have no effect on this agent. These keys do not exist in Consul, so they can
 * be errors instead of warnings without breaking a file that was copied from Consul.
 */
function checkUnusedKeys(tree: SourceObject, problems: Problems): void {
  const refuse = (path: Path, reason: string) => {
    const at = valueAt(tree, path)?.at;
    if (at !== undefined && at.file !== defaultPlace.file)
      problems.error(at, path, `has no effect ${reason}`);
  };
  if (plainAt(tree, ['server']) !== true) {
    for (const key of ['max_events', 'max_age'])
      refuse(['event_log', key], 'on a client agent: set it on the servers');
    for (const key of ['allowed_tags', 'allowed_meta'])
      refuse(['remote', key], 'on a client agent or remote agent: set it on the servers');
    if (plainAt(tree, ['ports', 'remote']) !== -1)
      refuse(['ports', 'remote'], 'on a client agent: set it on the servers');
  }
  for (const listener of ['read_only', 'status_page', 'remote']) {
    // An explicit port of -1 counts as set, so that an operator can turn a listener off and keep its address.
    const hasPort = placeOfValue(tree, ['ports', listener]).file !== defaultPlace.file;
    if (!hasPort) refuse(['addresses', listener], `without a port: set ports.${listener}`);
    if (!hasPort && listener === 'remote')
      refuse(['remote', 'advertise_url'], 'without a port: set ports.remote on a server');
  }
}

/** Reports an error if two TCP listeners of the agent would use the same port on the same address. */
function checkHost(tree: SourceObject, problems: Problems): void {
  const bind = [String(plainAt(tree, ['bind_addr']))];
  const client = (listener: string) =>
    String(
      plainAt(tree, ['addresses', listener]) ??
        (listener === 'remote' ? defaultRemoteHost(bind[0]!) : plainAt(tree, ['client_addr'])),
    ).split(/\s+/);
  const listeners = [
    { key: 'serf_lan', hosts: bind, open: true },
    { key: 'server', hosts: bind, open: plainAt(tree, ['server']) === true },
    ...['http', 'https', 'read_only', 'status_page', 'dns', 'remote'].map((key) => ({
      key,
      hosts: client(key),
      open: true,
    })),
  ].map((listener) => ({ ...listener, port: Number(plainAt(tree, ['ports', listener.key])) }));
  for (const [index, later] of listeners.entries()) {
    const clash = listeners
      .slice(0, index)
      .find(
        (earlier) =>
          earlier.port > 0 &&
          earlier.port === later.port &&
          earlier.open &&
          later.open &&
          overlap(earlier.hosts, later.hosts),
      );
    if (!clash) continue;
    const path = ['ports', later.key];
    problems.error(placeOfValue(tree, path), path, `${later.port} is the port of ports.${clash.key} too`);
  }
}

function overlap(some: readonly string[], others: readonly string[]): boolean {
  return some.some((one) =>
    others.some((other) => one === other || coversAll(one, other) || coversAll(other, one)),
  );
}

/**
 * Whether `wide` is a wildcard address that includes `host`. A listener on `::` also occupies the port on
 * IPv4, whereas `0.0.0.0` covers only IPv4.
 */
function coversAll(wide: string, host: string): boolean {
  return isUnspecified(wide) && (isIPv6(wide) || !isIPv6(host));
}

function checkScripts(tree: SourceObject, problems: Problems): void {
  if (plainAt(tree, ['enable_script_checks']) !== true) return;
  const open = openHost(tree);
  const message =
    open === undefined
      ? 'every process of this host may run commands through the HTTP API; enable_local_script_checks allows files only'
      : `every client that can connect to ${open} can run commands on this host; enable_local_script_checks allows files only`;
  problems.warning(placeOfValue(tree, ['enable_script_checks']), ['enable_script_checks'], message);
}

/** An address of the HTTP API that other hosts can reach, if there is one. */
function openHost(tree: SourceObject): string | undefined {
  const hosts = String(plainAt(tree, ['addresses', 'http']) ?? plainAt(tree, ['client_addr'])).split(/\s+/);
  return hosts.find((host) => !isLoopback(host));
}
