/**
 * The module `node:http`. An `import` of it would read all of its exports, and the export
 * `WebSocket` loads the copy of undici in Node.js, which costs time at each start, and memory.
 */
export const nodeHttp = process.getBuiltinModule('node:http');
