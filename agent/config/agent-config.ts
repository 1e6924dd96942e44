/**
 * The checked, frozen configuration that an agent runs with. It is made from files, flags and defaults; no
 * other part of the agent reads configuration files.
 */
import type { AddressChoice } from './address/choose-address.ts';
import type { ValuesOf } from './setting.ts';
import type { SettingInfo, settings } from './settings/index.ts';
import type { ConfigFile } from './sources/files.ts';

export type { HttpsConfig, TlsConfig } from './settings/tls.ts';
export type { WatchConfig, WatchHandler } from './settings/watches.ts';
export type { StatusPageConfig } from './status-page-config.ts';

/** The agent's configuration. It has one field for each setting in `settings/`, plus the fields below. */
export interface AgentConfig extends ValuesOf<typeof settings> {
  /**
   * The values of secret settings and of `${env:…}` and `${file:…}` references. They must not appear in any
   * output.
   */
  readonly secrets: readonly string[];
  /**
   * The files of `${file:…}`, or null if there are none. `namedIn` has the configuration as it was loaded, so that
   * a new secret takes effect without the edits that nobody has reloaded yet.
   */
  readonly secretFiles: { readonly paths: readonly string[]; readonly namedIn: readonly ConfigFile[] } | null;
  /** Files and folders to read again on reload, in order. */
  readonly configPaths: readonly string[];
  /** The SHA-256 of each file that was loaded, by its path. */
  readonly fileHashes: Readonly<Record<string, string>>;
  /**
   * How the agent chose its advertised address automatically. Null if `advertise_addr` or `bind_addr` names
   * the address.
   */
  readonly addressChoice: AddressChoice | null;
  /** A hash of the value of each key that needs a restart, so that a reload can name the keys that have changed. */
  readonly keyHashes: Readonly<Record<string, string>>;
  /** The warnings about the files, one line each. */
  readonly warnings: readonly string[];
  /** Those warnings that only a start tolerates, and that a reload would refuse. */
  readonly refusals: readonly string[];
  /** Describes each setting: whether it is secret, and whether a change needs a restart. */
  readonly settingTable: readonly SettingInfo[];
}

export type AclConfig = NonNullable<AgentConfig['acl']>;
export type AclTokens = AgentConfig['aclTokens'];
export type DnsConfig = AgentConfig['dns'];
export type LogLevel = AgentConfig['logLevel'];
