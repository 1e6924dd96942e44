/**
 * Fills in `advertise_addr` where the configuration has none. A specific `bind_addr` is advertised as it is.
 */
import { isIP, isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { isUnspecified } from '../../../proto/parse/address.ts';
import {
  type AddressChoice,
  chooseAddress,
  type Family,
  howToChooseAnother,
  serverHostsOf,
} from '../address/choose-address.ts';
import type { HostNetwork } from '../address/host-network.ts';
import { readSavedAddress } from '../address/saved-address.ts';
import { defaultPlace } from '../defaults.ts';
import type { Problems } from '../problems.ts';
import {
  placeOfSource,
  placeOfValue,
  plainAt,
  type SourceObject,
  scalar,
  withKey,
} from '../sources/source-tree.ts';

export interface AdvertiseContext {
  readonly network: HostNetwork;
  /** Base folder for a relative `data_dir`. */
  readonly folder: string;
  /** HOST[:PORT] of the servers. Default: `retry_join` and `start_join`. */
  readonly servers?: readonly string[] | undefined;
}

export interface Advertised {
  readonly tree: SourceObject;
  /**
   * How the address was chosen. Null if the configuration names the address, or if the host has no usable
   * address.
   */
  readonly choice: AddressChoice | null;
}

/**
 * Returns the tree with `advertise_addr` filled in. If that address is IPv6, the default of `bind_addr`
 * becomes `::`. Reports an error if the host has no usable address.
 */
export async function deriveAdvertise(
  tree: SourceObject,
  { network, folder, servers }: AdvertiseContext,
  problems: Problems,
): Promise<Advertised> {
  const read = (key: string) => plainAt(tree, [key]);
  const derived = (from: SourceObject, key: string, value: string, file: string) =>
    withKey(from, key, scalar(value, placeOfSource(file)));
  const bind = String(read('bind_addr'));
  const isBindDefault = placeOfValue(tree, ['bind_addr']).file === defaultPlace.file;
  const listeningFor = (address: string) =>
    isBindDefault && isIPv6(address) ? derived(tree, 'bind_addr', '::', 'follows from advertise_addr') : tree;

  const given = read('advertise_addr');
  if (given !== undefined) return { tree: listeningFor(String(given)), choice: null };
  // Do nothing for an invalid `bind_addr`, because that error has already been reported.
  if (isIP(bind) === 0) return { tree, choice: null };
  if (!isUnspecified(bind))
    return { tree: derived(tree, 'advertise_addr', bind, 'follows from bind_addr'), choice: null };

  const joins = [read('retry_join') ?? [], read('start_join') ?? []].flat().map(String);
  const dataDir = read('data_dir');
  // Choose the address families to consider. With `bind_addr: "::"` both are possible, because such a socket
  // also accepts IPv4.
  const families: Family[] = isBindDefault ? [4, 6] : isIPv6(bind) ? [6, 4] : [4];
  const saved = typeof dataDir === 'string' ? await readSavedAddress(resolve(folder, dataDir)) : null;
  const choice = await chooseAddress({ servers: serverHostsOf(servers ?? joins), families, saved }, network);
  const at = placeOfSource('network');
  if (choice === null) {
    const kind = families.includes(6) ? 'address' : 'IPv4 address';
    const message = `this host has no ${kind} that other hosts could reach (loopback, link-local and container bridge addresses do not count): connect it to the network, or ${howToChooseAnother}`;
    problems.error(at, [], message);
    return { tree, choice };
  }
  for (const warning of choice.warnings) problems.warning(at, [], warning);
  const from = `chosen by the agent (${choice.interface})`;
  return { tree: derived(listeningFor(choice.address), 'advertise_addr', choice.address, from), choice };
}
