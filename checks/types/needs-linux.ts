/** Decides which checks need Linux. On another system, they would pass or fail without having seen anything. */
import { factsOf } from '../../proto/schema/check-type-table.ts';
import type { CheckSpec } from '../../proto/schema/definitions.ts';
import { type CheckType, warning } from './check-type.ts';

/**
 * Returns the check type for a system without the /proc of Linux. A check that needs Linux is not run there.
 * Its status is only a warning, because nothing is known to have failed.
 */
export function withoutLinux(type: CheckType<CheckSpec>): CheckType<CheckSpec> {
  return {
    async run(spec, context) {
      const isDiskPattern = spec.type === 'disk' && spec.pattern !== undefined;
      const facts = factsOf(spec.type);
      if (!isDiskPattern && !(facts.examines === 'host' && facts.needsLinux)) return type.run(spec, context);
      const subject = isDiskPattern ? 'a disk check with a pattern' : `the check type ${spec.type}`;
      return warning(`This check is not run: ${subject} needs Linux, with /proc mounted.`, {
        cannotCheck: true,
      });
    },
  };
}
