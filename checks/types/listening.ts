/**
 * Checks that a program listens at a TCP port of this host. It opens no connection, so the program logs
 * nothing. It passes for a frozen program, which a `listeners` check finds.
 */
import type { HostFacts, Listener } from '../../proto/runtime/check-host.ts';
import { isSystemUser } from '../../proto/runtime/linux.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, critical, passing } from './check-type.ts';

export function listeningCheck(facts: Pick<HostFacts, 'listenersAt'>): CheckType<SpecOf<'listening'>> {
  return {
    async run({ port, uid: expected }) {
      // Any user can listen at the same port of another address, and would hide that the program has stopped.
      const counts = ({ uid = 0 }: Listener) =>
        expected === undefined || uid === expected || isSystemUser(uid);
      return (await facts.listenersAt(port)).some(counts)
        ? passing(`A program listens at port ${port}`)
        : critical(`Nothing listens at TCP port ${port}`, { resultCause: { kind: 'not-listening' } });
    },
  };
}
