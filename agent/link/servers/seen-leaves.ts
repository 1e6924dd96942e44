/**
 * Keeps the leaves that a server has seen in gossip, and that may not be in the event log yet, across a
 * restart of the server. A host that has left and stays off cannot report its own leave, so the next leader
 * would log a failure and page somebody.
 *
 * Each leave is an empty file whose name holds the data. A full disk is a common reason why servers restart
 * without having logged a leave, and an empty file needs no free space. Disk errors are ignored: the leave is
 * then only known until the restart.
 */
import querystring from 'node:querystring';
import { isIntegerIn, isStringOfLength } from '../../../proto/encoding/type-guards.ts';
import type { Disk } from '../../../proto/runtime/host.ts';

export interface SeenLeave {
  readonly node: string;
  readonly nodeId: string;
  readonly incarnation: number;
  readonly leftWallMs: number;
}

const prefix = 'seen-leave.';
/** With more, the oldest leave is removed. */
const leavesMax = 1_000;

export class SeenLeaves {
  readonly #disk: Disk;
  readonly #folder: string;
  /** By node name, oldest first. */
  readonly #leaves = new Map<string, SeenLeave>();
  /**
   * The last disk operation. Operations run one after the other, so that a removal cannot overtake the
   * creation of its file.
   */
  #last: Promise<unknown> = Promise.resolve();

  constructor(disk: Disk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  /** Returns the leaves that earlier runs have saved. Call it once, at the start. */
  async load(): Promise<SeenLeave[]> {
    const names = await this.#disk.list(this.#folder).catch(() => []);
    const leaves = names.flatMap(parseName).sort((a, b) => a.leftWallMs - b.leftWallMs);
    for (const leave of leaves) this.#remember(leave);
    return [...this.#leaves.values()];
  }

  add(leave: SeenLeave): void {
    this.#remember(leave);
    this.#run(async () => (await this.#disk.open(this.#pathOf(leave), { create: true })).close());
  }

  /** With `incarnation`, a later leave of the same node is kept. */
  remove(node: string, incarnation?: number): void {
    const leave = this.#leaves.get(node);
    if (leave === undefined || leave.incarnation !== (incarnation ?? leave.incarnation)) return;
    this.#leaves.delete(node);
    this.#run(() => this.#disk.remove(this.#pathOf(leave)));
  }

  #remember(leave: SeenLeave): void {
    this.remove(leave.node);
    this.#leaves.set(leave.node, leave);
    const [oldest] = this.#leaves.keys();
    if (this.#leaves.size > leavesMax) this.remove(oldest!);
  }

  #run(operation: () => Promise<void>): void {
    this.#last = this.#last.then(operation).catch(() => {});
  }

  #pathOf({ node, nodeId, incarnation, leftWallMs }: SeenLeave): string {
    // The whole record is stored in the name of the file. Keep that name short: it may have only 255 bytes,
    // of which the node name alone can take 128.
    const fields = [node, nodeId, incarnation, Math.round(leftWallMs)].map((field) =>
      querystring.escape(String(field)),
    );
    return `${this.#folder}/${prefix}${fields.join(',')}`;
  }
}

/** Empty for the name of any other file. */
function parseName(name: string): SeenLeave[] {
  if (!name.startsWith(prefix)) return [];
  const [node, nodeId, ...numbers] = name
    .slice(prefix.length)
    .split(',')
    .map((field) => querystring.unescape(field));
  const [incarnation, leftWallMs] = numbers.map(Number);
  if (!isStringOfLength(node, 1, 512) || !isStringOfLength(nodeId, 0, 512)) return [];
  if (!isIntegerIn(incarnation, 0) || !isIntegerIn(leftWallMs, 0)) return [];
  return [{ node, nodeId, incarnation, leftWallMs }];
}
