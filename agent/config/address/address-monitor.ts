/**
 * Notices while the agent runs that it should advertise another address, for example after DHCP has assigned
 * a new one.
 */
import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../../proto/parse/address.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { every, retryUntilDone } from '../../../proto/runtime/tasks/tasks.ts';
import { type AddressChoice, chooseAddress, type SavedAddress } from './choose-address.ts';
import type { HostNetwork } from './host-network.ts';
import { addressToSave } from './saved-address.ts';

export interface MonitorPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly network: HostNetwork;
  readonly signal: AbortSignal;
}

export interface ChoicePorts extends MonitorPorts {
  /** The hosts of `retry_join` and `start_join`, which a reload may change. */
  servers(): readonly string[];
  /** Saves the chosen address in the data directory. It must not reject. */
  save(address: SavedAddress): Promise<void>;
}

const intervalMs = 3_000;
/**
 * How often the routes are examined, because they can change while the addresses stay the same. This happens
 * less often than the address check, because it may need DNS queries.
 */
const routesIntervalMs = 60_000;
/**
 * For this long after the start, a missing route or a name that cannot be resolved probably means that the
 * network is still coming up.
 */
const bootMs = 120_000;

/**
 * How long the interface of the advertised address must be down before the agent switches to another
 * interface. A restarting VPN or a replugged cable should not make the agent switch and then switch back.
 */
const substituteAfterMs = 60_000;

/**
 * Repeats the choice of the advertised address at intervals, updates the saved address, and logs new
 * warnings. Resolves with the new choice once the same new address has been chosen twice in a row, so that an
 * interface that is still being configured causes no change. Resolves with null when the AbortSignal fires.
 */
export async function monitorChosenAddress(
  first: AddressChoice,
  { clock, logger, network, signal, servers, save }: ChoicePorts,
): Promise<AddressChoice | null> {
  let { saved } = first.request;
  const remember = async (choice: AddressChoice) => {
    const next = addressToSave(choice);
    if (next !== null && !isDeepStrictEqual(next, saved)) await save(next);
    saved = next;
  };
  await remember(first);

  let last = first;
  let lastAddresses: unknown;
  const startMs = clock.nowMs();
  let lastMs = startMs;
  /** When the choice last changed. */
  let sinceMs = startMs;
  await retryUntilDone({ clock, signal, intervalMs }, async () => {
    const addresses = await network.addresses();
    const isBooting = last.isProvisional && clock.nowMs() - startMs < bootMs;
    const isSettled = last.address === first.address && !isBooting;
    if (isSettled && isDeepStrictEqual(addresses, lastAddresses) && clock.nowMs() - lastMs < routesIntervalMs)
      return false;
    lastAddresses = addresses;
    lastMs = clock.nowMs();
    const choice = await chooseAddress({ ...first.request, servers: servers(), saved }, network);
    // Do not replace a good choice with a guess. While the network is down, any remaining interface would be
    // guessed, so wait for the network instead.
    if (choice === null || (choice.isGuess && !first.isGuess)) {
      last = first;
      return false;
    }
    for (const warning of choice.warnings) if (!last.warnings.includes(warning)) logger.warn(warning);
    const isRepeated = choice.address === last.address;
    if (!isRepeated) sinceMs = lastMs;
    last = choice;
    const waitMs = choice.isSubstitute && !first.isSubstitute ? substituteAfterMs : 0;
    if (choice.address !== first.address) return isRepeated && lastMs - sinceMs >= waitMs;
    await remember(choice);
    return false;
  });
  return signal.aborted ? null : last;
}

/**
 * Monitors an explicitly configured address, and logs advice if the host loses it. Resolves when the
 * AbortSignal fires.
 */
export async function monitorConfiguredAddress(
  address: string,
  { clock, logger, network, signal }: MonitorPorts,
): Promise<void> {
  if (isLoopback(address)) return;
  // Only warn about an address that the host had before. An address that it never had may be forwarded to it,
  // like the public address of a cloud host.
  let hadIt = false;
  await every({ clock, signal, intervalMs, firstMs: 0 }, async () => {
    const hasIt = (await network.addresses()).some((each) => each.address === address);
    if (hadIt && !hasIt) {
      logger.warn(
        `this host no longer has the address ${address}, or its link is down. If the address has changed, correct advertise_addr and bind_addr, or remove them so that the agent chooses the address itself, and restart the agent`,
      );
    }
    hadIt = hasIt;
  });
}
