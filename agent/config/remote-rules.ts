/** What follows from `remote.urls` for the other keys. */
import { defaultPlace } from './defaults.ts';
import type { Problems } from './problems.ts';
import {
  fromPlain,
  type Path,
  placeOfKey,
  type SourceObject,
  toPlain,
  valueAt,
} from './sources/source-tree.ts';

export function isRemoteAgent(tree: SourceObject): boolean {
  return valueAt(tree, ['remote', 'urls']) !== undefined;
}

/**
 * The settings that replace the defaults on a remote agent. It needs no address, so it also starts without a
 * network.
 */
export function remoteLayer(): SourceObject {
  const at = { ...defaultPlace, file: derivedFile };
  return fromPlain(
    { bind_addr: '127.0.0.1', advertise_addr: '127.0.0.1', ports: { dns: -1 } },
    at,
  ) as SourceObject;
}

const derivedFile = 'follows from remote.urls';

/** The keys that a remote agent refuses, by what the agent lacks. */
const refusedKeys = {
  'cannot be a server': ['server', 'bootstrap', 'bootstrap_expect', 'ports.server'],
  'does not gossip': [
    ...['retry_join', 'retry_interval', 'start_join', 'encrypt', 'bind_addr', 'advertise_addr'],
    ...['ports.serf_lan', 'gossip_profile', 'gossip_lan', 'gossip_label', 'gossip_crash_detection'],
  ],
  'serves no DNS': ['ports.dns', 'addresses.dns', 'recursors', 'acl.tokens.dns'],
};

export const keysRefusedOnRemote = Object.values(refusedKeys).flat();

/** Reports the keys that contradict a remote agent, and the keys of a remote agent on any other agent. */
export function checkRemote(tree: SourceObject, problems: Problems): void {
  const refuse = (path: Path, message: string) => {
    if (isSet(tree, path)) problems.error(placeOfKey(tree, path), path, message);
  };
  if (!isRemoteAgent(tree)) {
    for (const key of ['proxy', 'failed_after', 'sleeps']) {
      refuse(['remote', key], 'has no effect without remote.urls: only a remote agent uses it');
    }
    return;
  }
  for (const [reason, keys] of Object.entries(refusedKeys)) {
    for (const key of keys) {
      refuse(key.split('.'), `contradicts remote.urls, because a remote agent ${reason}: remove it`);
    }
  }
}

/** Whether the operator has set the key, and to another value than one that turns its feature off. */
function isSet(tree: SourceObject, path: Path): boolean {
  const found = valueAt(tree, path);
  if (found === undefined || [defaultPlace.file, derivedFile].includes(found.at.file)) return false;
  const given = toPlain(found);
  return given !== false && given !== -1 && !(Array.isArray(given) && given.length === 0);
}
