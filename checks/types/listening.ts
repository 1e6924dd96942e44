/**
 * Checks that a program listens at a TCP port of this host. It opens no connection, so the program logs
 * nothing. It passes for a frozen program, which a `listeners` check finds.
 */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, critical, passing } from './check-type.ts';

export function listeningCheck(facts: Pick<HostFacts, 'isListening'>): CheckType<SpecOf<'listening'>> {
  return {
    async run({ port }) {
      return (await facts.isListening(port))
        ? passing(`A program listens at port ${port}`)
        : critical(`Nothing listens at port ${port}`);
    },
  };
}
