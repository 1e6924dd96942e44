/** Translates between the ids and the names of users and groups, for which Node.js has no function. */
import { spawnSync } from 'node:child_process';

type Database = 'passwd' | 'group';

export class Accounts {
  readonly #entries = new Map<string, readonly string[]>();

  /** Returns '' if the id has no name. */
  nameOf(database: Database, id: number): string {
    return this.#entry(database, String(id))[0] ?? '';
  }

  /** Returns undefined if this host has no user or group with this name. */
  idOf(database: Database, name: string): number | undefined {
    const id = name === '' ? undefined : this.#entry(database, name)[2];
    return id === undefined ? undefined : Number(id);
  }

  /** Returns the home folder of a user, or '' if this host has no such user. */
  homeOf(user: string): string {
    return this.#entry('passwd', user)[5] ?? '';
  }

  #entry(database: Database, key: string): readonly string[] {
    const fields =
      this.#entries.get(`${database} ${key}`) ??
      (spawnSync('getent', [database, '--', key], { encoding: 'utf8' }).stdout ?? '').split(':');
    this.#entries.set(`${database} ${key}`, fields);
    return fields;
  }
}
