/**
 * Sets the flags of V8 that limit the memory of an agent. See "Memory of a client agent" in CONTRIBUTING.md.
 *
 * The flags are not on the command line, because V8 rejects all compiled code that was stored with other flags, also that of the
 * modules of Node.js. Most flags must not change while V8 runs. These may, because they only guide later decisions on when to
 * collect garbage, where to put new objects, and which bytecode to keep.
 */
import { setFlagsFromString } from 'node:v8';
import { saveCompileCache, startupMs } from '../host/compile-cache.ts';

const commonFlags = ['--heap-growing-percent=100', '--no-allocation-site-pretenuring'];
/**
 * By default, V8 collects the whole heap after every 64 MiB of new buffers, however large the heap is. A server with thousands of
 * connections then spends much of its time on that. Older versions of Node.js lack this flag, and newer ones were not tested.
 */
const serverFlags = process.version.startsWith('v24.') ? ['--external-memory-accounted-in-global-limit'] : [];
/** Lets the collections that follow a start free the bytecode of the start. A server would have to compile too much again. */
const agentFlags = ['--bytecode-old-age=1'];

/** Call it before a server starts, because a server is busy at once, while it reads its snapshot and its logs. */
export function tuneGarbageCollector(): void {
  for (const flag of [...commonFlags, ...serverFlags]) setFlagsFromString(flag);
}

/** Call it when a client agent or a remote agent has started, so that the gossip thread stores its code first. */
export function tuneGarbageCollectorAfterStartup(): void {
  setTimeout(() => {
    // Code that is stored with the new flags would be rejected by the next start.
    saveCompileCache();
    for (const flag of [...commonFlags, ...agentFlags]) setFlagsFromString(flag);
  }, startupMs).unref();
}
