/**
 * The module `node:util`, for files that most commands load. An `import` of it would read all of its exports, which loads a dozen other
 * modules of Node.js.
 */
export const nodeUtil = process.getBuiltinModule('node:util');
