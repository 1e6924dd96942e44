/**
 * What the client agents of one process share: access to the host, and the service that their HTTP checks
 * ask.
 */
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { HttpServer } from '../../http/server.ts';
import type { CheckChange } from './messages.ts';

/**
 * Only the journal is on disk. Each agent replaces two other files every 15 s, which one disk cannot do for
 * thousands.
 */
export function clientDisk(): Disk {
  const [real, memory] = [new RealDisk(), new MemoryDisk()];
  const of = (path: string): Disk => (path.includes('/journal') ? real : memory);
  return {
    open: (path, options) => of(path).open(path, options),
    list: (path) => of(path).list(path),
    readFile: (path) => of(path).readFile(path),
    makeFolder: (path) => of(path).makeFolder(path),
    rename: (from, to) => of(from).rename(from, to),
    remove: (path) => of(path).remove(path),
    syncFolder: (path) => of(path).syncFolder(path),
  };
}

/** Answers `GET /NODE` for the check `http` of that node. */
export class CheckedService {
  /** From 0 to 1. The request after a failed one succeeds. */
  failingShare = 0;
  readonly #failing = new Set<string>();

  /** Resolves with its URL. */
  async listen(onChange: (change: CheckChange) => void): Promise<string> {
    const server = new HttpServer({
      raw: (request, response) => {
        const node = request.url!.slice(1);
        if (this.#failing.delete(node)) onChange({ node, check: 'http', status: 'passing' });
        else if (Math.random() < this.failingShare) {
          this.#failing.add(node);
          onChange({ node, check: 'http', status: 'critical' });
        }
        response.statusCode = this.#failing.has(node) ? 503 : 200;
        response.end();
      },
    });
    return `${(await server.listen({ backlog: 4_096 })).url}/`;
  }
}
