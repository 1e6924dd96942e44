/** `rollcall/client` in Node.js, where a subscriber with a cursor keeps its open alerts on disk. */
import type { ConnectOptions } from './agent-list.ts';
import { Client } from './client.ts';
import { keepInFile } from './received-file.ts';

export * from './index.ts';

export function connect(agents: string | readonly string[], options: ConnectOptions = {}): Client {
  return new Client([agents].flat(), options, (...given) => keepInFile(...given, process.env));
}
