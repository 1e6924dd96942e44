/** The ids of the checks in the `checks.yaml` of the packages, which fleet checks can replace. */
export const defaultCheckIds = [
  'host-disks',
  'host-units',
  'host-memory',
  'host-load',
  'host-bonds',
  'host-listeners',
] as const;

export function isDefaultCheckId(id: unknown): boolean {
  return defaultCheckIds.some((known) => known === id);
}
