/**
 * Divides the open files of the process, so that connections never take the files that Raft, the disk and the
 * checks need.
 *
 *     reserve   1,024 for files, checks and outgoing connections
 *               1,024 for handshakes on the RPC port, so that servers always reach each other
 *               512 each for the TCP connections of gossip and of DNS
 *     the rest  shared by the client agents on the RPC port, the remote port and the HTTP ports
 *
 * A tenth of the shared files is kept for each of the three, so each can use up to eight tenths.
 */
import type { Socket } from 'node:net';
import { openFilesMax } from '../open-files.ts';

const ports = ['rpc', 'remote', 'http'] as const;
export type Port = (typeof ports)[number];

const reservedFiles = 3_072;
/** With fewer open files, all parts of the reserve shrink in proportion. */
const fullReserveFromFiles = 8_192;
/**
 * Bounds the memory of a port however many files the process may open. It is enough for all enrolled hosts.
 */
const portMax = 32_768;

export class ConnectionLimit {
  readonly #scale: number;
  readonly #shared: number;
  readonly #used: Record<Port, number> = { rpc: 0, remote: 0, http: 0 };

  constructor(files: number) {
    this.#scale = Math.min(1, files / fullReserveFromFiles);
    this.#shared = files - this.reserved(reservedFiles);
  }

  /** Returns the size of a part of the reserve whose usual size is `files`. */
  reserved(files: number): number {
    return Math.floor(files * this.#scale);
  }

  /** Returns how many connections the port can have, with what the other ports use now. */
  max(port: Port): number {
    const kept = Math.floor(this.#shared / 10);
    let left = this.#shared;
    for (const other of ports) if (other !== port) left -= Math.max(kept, this.#used[other]);
    return Math.min(portMax, left);
  }

  hasRoom(port: Port): boolean {
    return this.#used[port] < this.max(port);
  }

  /** Counts a connection, also beyond the limit. Call `remove` when it has closed. */
  add(port: Port): void {
    this.#used[port] += 1;
  }

  remove(port: Port): void {
    this.#used[port] -= 1;
  }

  /**
   * Counts a socket until it closes. If the port is full, returns false instead, and the caller must close
   * the socket.
   */
  admit(port: Port, socket: Socket): boolean {
    if (!this.hasRoom(port)) return false;
    this.add(port);
    socket.on('close', () => this.remove(port));
    return true;
  }
}

/** The limit of this process. */
export const connectionLimit = new ConnectionLimit(openFilesMax());
