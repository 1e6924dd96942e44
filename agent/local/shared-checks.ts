/**
 * Chooses between the two kinds of checks that many hosts share: fleet checks, and the default checks of the
 * package. A check that the administrator of the host has defined takes precedence over both.
 */
import type { CheckDefinition } from '../../proto/schema/definitions.ts';

export interface SharedCheck {
  readonly definition: CheckDefinition;
  readonly source: 'fleet' | 'default';
  /**
   * Set on the warning that stands beside a default check: the id of the fleet check that the host refuses.
   */
  readonly refusedId?: string;
}

/**
 * Returns the checks to run, by id. A fleet check replaces the default check with its id, or the one in
 * `replacesDefault`. If the host refuses the fleet check, the default check keeps running. If both have the
 * same id, the warning about the refusal gets the id `ID:refused`.
 */
export function chooseSharedChecks(
  defaults: Iterable<CheckDefinition>,
  fleet: Iterable<CheckDefinition>,
): Map<string, SharedCheck> {
  const chosen = new Map<string, SharedCheck>();
  for (const definition of defaults) chosen.set(definition.id, { definition, source: 'default' });
  for (const definition of fleet) {
    const { replacesDefault = '' } = definition;
    if (definition.spec.type !== 'refused' && chosen.get(replacesDefault)?.source === 'default')
      chosen.delete(replacesDefault);
    if (definition.spec.type === 'refused' && chosen.get(definition.id)?.source === 'default') {
      const id = `${definition.id}:refused`;
      chosen.set(id, { definition: { ...definition, id }, source: 'fleet', refusedId: definition.id });
    } else chosen.set(definition.id, { definition, source: 'fleet' });
  }
  return chosen;
}
