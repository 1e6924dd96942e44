/**
 * Converts the merged tree to `AgentConfig`: milliseconds, absolute paths, typed lists. The tree contains all
 * defaults and is valid, so a missing value or a wrong type is a bug.
 */
import { hash } from 'node:crypto';
import type { AddressChoice } from './address/choose-address.ts';
import type { AgentConfig } from './agent-config.ts';
import { deepFreeze } from './deep-freeze.ts';
import type { Definitions } from './definitions/definitions.ts';
import { readAll } from './setting.ts';
import { settings, settingTable } from './settings/index.ts';
import { collectSecrets } from './sources/env-and-file-refs.ts';
import { plainAt, type SourceObject } from './sources/source-tree.ts';

export interface ResolveOptions {
  readonly dev: boolean;
  /** Base folder for a relative `data_dir`. */
  readonly folder: string;
  readonly configPaths: readonly string[];
  /** Default: none. */
  readonly fileHashes?: AgentConfig['fileHashes'];
  /** Warnings about the files, one line each. Default: none. */
  readonly warnings?: readonly string[];
  /** Default: none. */
  readonly refusals?: AgentConfig['refusals'];
  /** Default: null. */
  readonly secretFiles?: AgentConfig['secretFiles'];
  /** How the advertised address was chosen. Default: null. */
  readonly addressChoice?: AddressChoice | null;
}

export function resolveConfig(
  tree: SourceObject,
  definitions: Definitions,
  options: ResolveOptions,
): AgentConfig {
  const context = { tree, definitions, dev: options.dev, folder: options.folder };
  const marked = Object.values(settings).flatMap(({ secrets }) => secrets(context));
  return deepFreeze({
    ...readAll(settings, context),
    secrets: [...new Set([...collectSecrets(tree), ...marked])].filter((secret) => secret !== ''),
    configPaths: options.configPaths,
    fileHashes: options.fileHashes ?? {},
    keyHashes: keyHashesOf(tree),
    addressChoice: options.addressChoice ?? null,
    warnings: options.warnings ?? [],
    refusals: options.refusals ?? [],
    secretFiles: options.secretFiles ?? null,
    settingTable,
  });
}

function keyHashesOf(tree: SourceObject): AgentConfig['keyHashes'] {
  const keys = settingTable.flatMap(({ reload, fileKeys }) => (reload === 'restart' ? fileKeys : []));
  const hashOf = (key: string) =>
    hash('sha256', JSON.stringify(plainAt(tree, key.split('.')) ?? null), 'base64');
  return Object.fromEntries(keys.map((key) => [key, hashOf(key)]));
}
