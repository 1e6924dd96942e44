/**
 * A server's own copy of the applied notification rules. After a restart without a quorum, the server cannot
 * apply its Raft log, but must still know whom to notify.
 */
import * as z from 'zod';
import { messageOf } from '../../../proto/errors.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { readJson, writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { choiceRows } from '../../state/fsm/applied/receiver-choices.ts';

const savedCopy = z.object({
  clusterId: z.string(),
  term: z.number(),
  index: z.number(),
  source: z.string(),
  choices: choiceRows.optional(),
});

/** The JSON of applied rules, with the position in the Raft log at which this server got them. */
export type RulesCopy = z.infer<typeof savedCopy>;

export interface SavedCopyPorts {
  readonly disk: Disk;
  readonly dataDir: string;
  readonly logger: Logger;
}

export class SavedCopy {
  readonly #ports: SavedCopyPorts;
  readonly #path: string;
  #saved: Pick<RulesCopy, 'source' | 'choices'> = { source: '' };

  constructor(ports: SavedCopyPorts) {
    this.#ports = ports;
    this.#path = `${ports.dataDir}/applied-notify.json`;
  }

  /** A damaged copy is ignored, because the Raft log has the rules too. */
  async load(clusterId: string): Promise<RulesCopy> {
    const { data } = savedCopy.safeParse(await readJson(this.#ports.disk, this.#path).catch(() => null));
    const copy = data?.clusterId === clusterId ? data : { clusterId, term: 0, index: 0, source: '' };
    this.#saved = copy;
    return copy;
  }

  async save(current: RulesCopy): Promise<void> {
    const { source, choices } = this.#saved;
    if (current.source === source && (source === '' || current.choices === choices)) return;
    try {
      await writeJsonAtomically(this.#ports.disk, this.#path, current);
      this.#saved = current;
    } catch (error) {
      this.#ports.logger.warn(`cannot save a copy of the applied notification rules: ${messageOf(error)}`);
    }
  }
}
