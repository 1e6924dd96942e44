/**
 * The check type `os_service`. See `os-service-named.ts` for one unit, and `os-service-pattern.ts` for a
 * pattern.
 */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { CheckType } from './check-type.ts';
import { osServicePatternCheck } from './os-service-pattern.ts';

/** Most agents have only the packaged pattern. */
const loadNamed = lazyImport(() => import('./os-service-named.ts'));

export function osServiceCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
  facts: Pick<HostFacts, 'file' | 'mounts'>,
): CheckType<SpecOf<'os_service'>> {
  const patternCheck = osServicePatternCheck(sandbox, clock, facts);
  let namedCheck: CheckType<SpecOf<'os_service'>> | undefined;
  return {
    async run(spec, context) {
      if (spec.pattern !== undefined) return patternCheck.run(spec.pattern, context);
      const { osServiceNamedCheck } = await loadNamed();
      namedCheck ??= osServiceNamedCheck(sandbox, clock);
      return namedCheck.run(spec, context);
    },
  };
}
