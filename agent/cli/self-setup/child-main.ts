/** The child process of `in-child.ts`. It gets a `Setup` as its argument, and sends a `SetupResult`. */
import '../../no-debugger.ts';
import { isExpected } from '../../../proto/errors.ts';
import { Exit, processIo } from '../terminal.ts';
import type { SetupResult } from './in-child.ts';
import { setUp } from './set-up.ts';

// The process also ends when the agent is killed.
process.on('disconnect', () => process.exit());
if (!process.connected) process.exit();
const result: SetupResult = await setUp(JSON.parse(process.argv[2]!), processIo()).then(
  (request) => ({ request }),
  (error: unknown) => {
    if (error instanceof Exit || isExpected(error)) return { error: error.message };
    throw error;
  },
);
process.send!(result, () => process.exit());
