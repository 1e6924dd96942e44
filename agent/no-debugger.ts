/**
 * Every program of rollcall imports this module first. On SIGUSR1, Node.js would otherwise open its debugger
 * on 127.0.0.1:9229, through which every user of the host could control the process.
 */

process.on('SIGUSR1', () => {});

const wantsDebugger = /--inspect/.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`);
if (process.features.inspector && !wantsDebugger) {
  // A signal that came while Node.js was starting has opened the debugger, or is just about to.
  const close = () => process.getBuiltinModule('node:inspector').close();
  close();
  setTimeout(close, 1_000).unref();
}
