/**
 * Logs and saves the advertised address of a running agent, and detects when a network change requires
 * another address.
 */
import { isIPv6 } from 'node:net';
import { messageOf } from '../../../proto/errors.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { monitorChosenAddress, monitorConfiguredAddress } from '../../config/address/address-monitor.ts';
import {
  type AddressChoice,
  describeChoice,
  howToChooseAnother,
  type SavedAddress,
  serverHostsOf,
} from '../../config/address/choose-address.ts';
import { hostNetwork } from '../../config/address/host-network.ts';
import { savedAddressPath } from '../../config/address/saved-address.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { AgentHost } from '../start/context.ts';

/**
 * Monitors the network for a change of this host's address. Resolves with the new choice when the agent must
 * restart with another address, or with null if it never will. `current` returns the configuration after the
 * last reload.
 */
export async function followAddress(
  current: () => AgentConfig,
  { clock, disk }: Pick<AgentHost, 'clock' | 'disk'>,
  logger: Logger,
  signal: AbortSignal,
): Promise<AddressChoice | null> {
  const { addressChoice, advertise, dataDir, remote } = current();
  if (remote !== null) return null;
  const ports = { clock, logger, signal, network: hostNetwork() };
  if (addressChoice === null) {
    logger.info(`this host advertises ${advertise.host}, as configured`);
    await monitorConfiguredAddress(advertise.host, ports);
    return null;
  }
  logger.info(
    `this host advertises ${describeChoice(addressChoice)}; for another address, ${howToChooseAnother}`,
  );
  const save = async (address: SavedAddress) => {
    if (dataDir === null) return;
    await writeJsonAtomically(disk, savedAddressPath(dataDir), address).catch((error: unknown) =>
      logger.warn(`cannot save the advertised address in ${dataDir}: ${messageOf(error)}`),
    );
  };
  const servers = () => serverHostsOf([...current().retryJoin, ...current().startJoin]);
  return monitorChosenAddress(addressChoice, { ...ports, servers, save });
}

/** Returns the configuration with its advertised and bind addresses set from `addressChoice`. */
export function withAddress(config: AgentConfig, addressChoice: AddressChoice): AgentConfig {
  const { address, request } = addressChoice;
  const bindHost = isIPv6(address) || request.families[0] === 6 ? '::' : '0.0.0.0';
  return Object.freeze({
    ...config,
    addressChoice,
    advertise: { ...config.advertise, host: address },
    bind: { ...config.bind, host: bindHost },
  });
}
