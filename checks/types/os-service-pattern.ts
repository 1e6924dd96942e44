/**
 * Checks all systemd units that match a pattern, such as `os_service: "*"`. The rules are in `checks/units/`.
 *
 * A pattern leaves the file systems of /etc/fstab to the `disk` check, so that a missing mount is one
 * problem. Automounts are the exception, and so is a pattern that ends in `.mount`.
 */
import type { HostFacts } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import { requiredMounts } from '../disks/selection.ts';
import { truncateOutput } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import { showWithRelated } from '../units/read-units.ts';
import { TrackedUnits } from '../units/tracked-units.ts';
import { type CheckResult, type CheckType, passing, type RunContext, warning } from './check-type.ts';
import { foundItems } from './items.ts';
import { listUnits, show, showWithoutPartsArguments } from './systemctl.ts';

export function osServicePatternCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
  facts: Pick<HostFacts, 'file' | 'mounts'>,
): CheckType<ItemPattern> {
  const trackedOf = new WeakMap<ItemPattern, TrackedUnits>();
  const once: CheckType<ItemPattern> = {
    async run(pattern, context) {
      const list = await listUnits(sandbox, context);
      if (typeof list === 'string') return listingFailure(list, facts, context);
      const tracked = trackedOf.getOrInsertComputed(pattern, () => new TrackedUnits(pattern, context));
      tracked.setList(list.table);
      // The units that a shutdown stops look as if a person had stopped them.
      if (tracked.isShuttingDown) return passing('The host is shutting down', { isInconclusive: true });

      const units = await showWithRelated(tracked.namesToRead(clock.nowMs()), (names) =>
        show(names, sandbox, context, showWithoutPartsArguments),
      );
      if (typeof units === 'string') return listingFailure(units, facts, context);
      // A missing file system is one problem, which the `disk` check reports, unless this pattern asks for
      // mounts.
      const skipsMounts = !pattern.include.endsWith('.mount') && units.some(({ Where }) => Where !== '');
      const diskPaths = skipsMounts ? requiredMounts(await facts.mounts()).map(({ path }) => path) : [];
      return foundItems('unit', tracked.judge(units, diskPaths, clock.nowMs()));
    },
  };
  return {
    // One failed call of systemctl says nothing about the host, so only the second in a row is a warning.
    async run(pattern, context) {
      const result = await once.run(pattern, context);
      return result.status === 'warning' && result.items === undefined ? once.run(pattern, context) : result;
    },
  };
}

/**
 * Returns the check result if `systemctl` could not list the units. The result is passing on a host without
 * systemd, such as most containers.
 */
async function listingFailure(
  reason: string,
  facts: Pick<HostFacts, 'file'>,
  context: RunContext,
): Promise<CheckResult> {
  // The folder exists exactly while systemd is the init system; see sd_booted(3).
  const isWithoutSystemd =
    /need systemctl|not been booted with systemd|Running in chroot|connect to .*bus/.test(reason) &&
    (await facts.file('/run/systemd/system').then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
    ));
  if (isWithoutSystemd) return passing('This host does not run systemd, so it has no units', { items: [] });
  const advice = /connect to .*bus/.test(reason)
    ? '. Without root, systemctl needs D-Bus (the package dbus).'
    : '';
  return warning(truncateOutput(`The units cannot be listed: ${reason}${advice}`, context.outputBytesMax));
}
