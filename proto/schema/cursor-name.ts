/**
 * Validates the names of cursors. A cursor is a subscriber's position in the event log, which the servers
 * store under a name.
 */

const nameLengthMax = 128;

export function isCursorName(name: string): boolean {
  return name.length >= 1 && name.length <= nameLengthMax;
}
