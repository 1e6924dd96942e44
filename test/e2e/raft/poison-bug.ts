/**
 * A module to preload into a server. It adds a bug to the state machine, which then throws when a command
 * stores the check `poison`.
 */
export const poisonBug = `
Error.stackTraceLimit = 30;
const { set } = Map.prototype;
Map.prototype.set = function (key, value) {
  if (key === 'poison' && new Error().stack.includes('applyBody')) throw new TypeError('a test bug');
  return set.call(this, key, value);
};`;
