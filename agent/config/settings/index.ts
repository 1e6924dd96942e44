/** All settings. This loads zod, so the running agent imports only types from here. */
import type { FileKey, ReloadRule, Setting } from '../setting.ts';
import { aclSettings } from './acl.ts';
import { checkSettings } from './checks.ts';
import { clusterSettings } from './cluster.ts';
import { definitionSettings } from './definitions.ts';
import { dnsSettings } from './dns.ts';
import { enrollmentSettings } from './enrollment.ts';
import { gossipSettings } from './gossip.ts';
import { httpSettings } from './http.ts';
import { listenerSettings } from './listeners.ts';
import { nodeSettings } from './node.ts';
import { notifySettings } from './notify.ts';
import { processSettings } from './process.ts';
import { raftSettings } from './raft.ts';
import { remoteSettings } from './remote.ts';
import { retentionSettings } from './retention.ts';
import { statusPageSettings } from './status-page.ts';
import { tlsSettings } from './tls.ts';
import { watchSettings } from './watches.ts';

/** All settings, keyed by their field in `AgentConfig`, in the order of the configuration reference. */
export const settings = {
  ...nodeSettings,
  ...listenerSettings,
  ...clusterSettings,
  ...dnsSettings,
  ...tlsSettings,
  ...enrollmentSettings,
  ...remoteSettings,
  ...processSettings,
  ...checkSettings,
  ...httpSettings,
  ...aclSettings,
  ...raftSettings,
  ...gossipSettings,
  ...retentionSettings,
  ...definitionSettings,
  ...notifySettings,
  ...statusPageSettings,
  ...watchSettings,
} satisfies Record<string, Setting>;

/** All keys and blocks of a configuration file. Each is listed once, even if several settings use it. */
export const allKeys: readonly FileKey[] = [
  ...new Map(
    Object.values(settings).flatMap(({ keys }) => keys.map((each) => [each.key, each] as const)),
  ).values(),
];

/** What the running agent needs to know about a setting, as plain data. */
export interface SettingInfo extends ReloadRule {
  readonly field: keyof typeof settings;
  /** Whether the setting's value is or contains a secret. */
  readonly secret: boolean;
  /** The keys of the files from which the value is built. */
  readonly fileKeys: readonly string[];
}

export const settingTable: readonly SettingInfo[] = Object.entries(settings).map(
  ([field, { key, reload, keys }]) => ({
    field: field as SettingInfo['field'],
    key,
    reload,
    secret: keys.some(({ secret }) => secret !== undefined),
    fileKeys: keys.flatMap((each) => (each.schema ? each.key : [])),
  }),
);
