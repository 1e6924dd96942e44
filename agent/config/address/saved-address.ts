/**
 * The file in the data directory with the address that this host has chosen before. It may be deleted at any
 * time.
 */
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { savedAddressFile } from '../../../proto/runtime/store/data-dir.ts';
import type { AddressChoice, SavedAddress } from './choose-address.ts';

export function savedAddressPath(dataDir: string): string {
  return join(dataDir, savedAddressFile);
}

/** Reads the saved address. Returns null if the file is missing, unreadable or damaged. */
export async function readSavedAddress(dataDir: string): Promise<SavedAddress | null> {
  try {
    const {
      address,
      interface: name,
      servers,
    } = JSON.parse(await readFile(savedAddressPath(dataDir), 'utf8'));
    const isValid = isIP(address) !== 0 && typeof name === 'string' && Array.isArray(servers);
    return isValid ? { address, interface: name, servers } : null;
  } catch {
    return null;
  }
}

/**
 * Returns what the file with the saved address should contain after this choice, or null if there is nothing
 * to save yet. The previous content is kept if the choice is temporary: no route to a server exists yet, or
 * the saved address's interface is down.
 */
export function addressToSave(choice: AddressChoice): SavedAddress | null {
  const { saved, servers } = choice.request;
  if (choice.isProvisional || choice.isSubstitute) return saved;
  return { address: choice.address, interface: choice.interface, servers };
}
