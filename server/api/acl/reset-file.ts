/**
 * The file that allows a second ACL bootstrap. Normally access control can be bootstrapped only once. If the
 * management token is lost, an operator proceeds as in Consul: they write the index from the error message
 * into the file `acl-bootstrap-reset` in the leader's data directory.
 */
import { dirname } from 'node:path';
import type { Disk } from '../../../proto/runtime/host.ts';
import type { ServerFolder } from '../../host.ts';

export interface AclReset {
  /** Returns the index in the file, or 0 if the file is missing or invalid. */
  read(): Promise<number>;
  /** Deletes the file, so that it allows only one bootstrap. */
  remove(): Promise<void>;
}

export function aclResetFile(disk: Disk, folder: ServerFolder): AclReset {
  const dataFolder = dirname(folder.part('raft'));
  const path = `${dataFolder}/acl-bootstrap-reset`;
  return {
    read: async () => {
      const text = Buffer.from((await disk.readFile(path)) ?? []).toString('utf8');
      return /^\d{1,15}$/.test(text.trim()) ? Number(text) : 0;
    },
    remove: async () => {
      await disk.remove(path);
      await disk.syncFolder(dataFolder);
    },
  };
}
