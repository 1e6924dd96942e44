/**
 * Access control can be bootstrapped once. If the management token is lost, an operator allows it again as in Consul: by writing the index
 * that the refusal names into the file `acl-bootstrap-reset` in the data directory of the leader.
 */
import { dirname } from 'node:path';
import type { Disk } from '../../proto/host.ts';
import type { ServerFolder } from '../host.ts';

export interface AclReset {
  /** The index in the file; 0 without a file. */
  read(): Promise<number>;
  /** Each file allows one bootstrap. */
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
