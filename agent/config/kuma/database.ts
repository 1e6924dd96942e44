/** Recognizes and reads `kuma.db`, the SQLite database of Uptime Kuma. It never writes to the database. */
import { createReadStream, existsSync } from 'node:fs';
import { access, constants, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../../proto/errors.ts';
import { type Kuma, kumaSchema } from './schema.ts';
import { Unconvertible } from './values.ts';

const sqliteHeader = 'SQLite format 3';
/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const damagedCodes = [11, 26];
const damaged =
  'is damaged, or is no SQLite database. If it is a copy, use the original in the data folder of Uptime Kuma. Otherwise try: sqlite3 kuma.db .recover | sqlite3 repaired.db';

/** The history can have millions of rows, and only the last result of each monitor is needed. */
const lastHeartbeats = `SELECT * FROM heartbeat WHERE id IN
  (SELECT (SELECT id FROM heartbeat WHERE monitor_id = monitor.id ORDER BY time DESC LIMIT 1) FROM monitor)`;

/** Returns the database that `path` names, also if it is Kuma's data folder, or null for any other path. */
export async function findDatabase(path: string): Promise<string | null> {
  const stats = await stat(path).catch(() => null);
  if (stats?.isDirectory())
    return ['kuma.db', 'db-config.json'].some((name) => existsSync(join(path, name)))
      ? join(path, 'kuma.db')
      : null;
  if (/\.(db|sqlite3?)$/.test(path)) return path;
  // A pipe can be read only once.
  if (!stats?.isFile()) return null;
  const start = await text(createReadStream(path, { end: sqliteHeader.length - 1 })).catch(() => '');
  return start === sqliteHeader ? path : null;
}

/** Reads the settings of Kuma, also while Kuma runs. Throws `Unconvertible` with a sentence about the file. */
export async function readDatabase(path: string): Promise<Kuma> {
  const sqlite = await import('node:sqlite');
  let database: DatabaseSync | undefined;
  try {
    // SQLite does not say why it cannot open a file.
    await access(path, constants.R_OK);
    const file = await realpath(path);
    // Even a reader creates the -wal file if it is missing. `immutable` prevents that, but would ignore the
    // recent changes in an existing one.
    const url = new URL(existsSync(`${file}-wal`) ? '' : '?immutable=1', pathToFileURL(file));
    database = new sqlite.DatabaseSync(url, { readOnly: true });
    return readTables(database);
  } catch (error) {
    if (error instanceof Unconvertible) throw error;
    if (Object(error).code === 'ENOENT')
      throw new Unconvertible(
        'does not exist. Check the path. A Kuma that uses MariaDB has no such file, and cannot be converted',
      );
    const isDamaged = damagedCodes.includes(Object(error).errcode & 0xff);
    throw new Unconvertible(isDamaged ? damaged : `cannot be read: ${messageOf(error)}`);
  } finally {
    database?.close();
  }
}

function readTables(database: DatabaseSync): Kuma {
  const rows = (sql: string) => database.prepare(sql).all();
  // In one transaction, all tables are from the same moment.
  database.exec('PRAGMA busy_timeout = 5000; BEGIN');
  const tables = rows("SELECT name FROM sqlite_master WHERE type = 'table'").map(({ name }) => name);
  const missing = ['monitor', 'monitor_notification', 'heartbeat'].find((name) => !tables.includes(name));
  if (missing) throw new Unconvertible(`is not a database of Uptime Kuma: it has no table "${missing}"`);
  if (rows('PRAGMA quick_check(1)')[0]?.quick_check !== 'ok') throw new Unconvertible(damaged);
  const entries = Object.keys(kumaSchema.shape)
    .filter((name) => tables.includes(name))
    .map((name) => [name, rows(name === 'heartbeat' ? lastHeartbeats : `SELECT * FROM "${name}"`)]);
  return kumaSchema.parse(Object.fromEntries(entries));
}
