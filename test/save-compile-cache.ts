/**
 * Saves the compiled imports of a test file for later workers. Node.js writes its compile cache only when a
 * process exits by itself, and Vitest ends its workers with a signal.
 */
import { flushCompileCache } from 'node:module';
import { beforeAll } from 'vitest';

beforeAll(() => flushCompileCache());
