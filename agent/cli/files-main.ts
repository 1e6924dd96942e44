/** `rollcall apply` and `rollcall validate` have their own bundle, which starts here; see `agent/package/bundle.js`. */
export { main } from './command-main.ts';
