/**
 * Child process that loads the configuration: reads the request from stdin and writes the result to stdout.
 */
import '../no-debugger.ts';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';
import { programVersion } from '../../proto/version.ts';
import { type LoadRequest, loadConfig } from './load.ts';
import type { ChildResult } from './load-in-child.ts';

void buffer(process.stdin).then(async (input) => {
  const { config, problems, inputs } = await loadConfig(deserialize(input) as LoadRequest);
  process.stdout.write(
    serialize({ version: programVersion, config, problems, inputs } satisfies ChildResult),
  );
});
