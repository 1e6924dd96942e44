/** Passes a reloaded configuration to the parts that use it. */

import { isDeepStrictEqual } from 'node:util';
import { ExpectedError } from '../../../proto/errors.ts';
import { openNetworkProblem } from '../../config/open-network.ts';
import type { AutoReload } from '../../config/reload/auto-reload.ts';
import { Reloader } from '../../config/reload/reloader.ts';
import type { Watches } from '../../local/watches/watches.ts';
import type { Cluster } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';

export function makeReloader(
  { current, logger, readConfig }: AgentContext,
  { local, fleet }: LocalParts,
  { server, configure }: Cluster,
  watches: Watches,
  autoReload: AutoReload,
): Reloader {
  return new Reloader({
    logger,
    read: async () => {
      const next = await readConfig();
      // Only the server knows which of the receivers are new.
      const refusal = server?.notifyRefusal(next.notify);
      if (refusal) throw new ExpectedError('BAD_REQUEST', `notify: ${refusal}`, { status: 500 });
      return next;
    },
    readSecrets: async () => {
      const { secretFiles, secrets } = current.config;
      const next = secretFiles && (await readConfig(secretFiles.namedIn));
      return isDeepStrictEqual(next?.secrets, secrets) ? null : next;
    },
    apply: async (next) => {
      const difference = current.update(next ?? current.config);
      const own = next === null ? [] : local.apply(current.config);
      configure(current.config);
      local.services.agentChecks.reportConfig('network', openNetworkProblem(current.config));
      watches.configure(current.config.watches);
      logger.setLevel(current.config.logLevel);
      autoReload.set(current.config.autoReload);
      const isApplied = Boolean(server?.appliedNotify());
      // Applied receivers may read files, whose content may have changed.
      if (isApplied || difference.live.includes('notify')) server?.reload();
      const ignored = (isApplied ? current.config.notifyFiles : []).map(
        (file) => `${file}: warning: notify: is ignored, because the rules of \`rollcall apply\` win`,
      );
      const items = [...own, ...(await fleet.reload())];
      const warnings = [...current.config.warnings, ...ignored];
      const live = difference.live.filter((key) => !isApplied || key !== 'notify');
      return { items, ...difference, live, ...(warnings.length > 0 && { warnings }) };
    },
    // Nothing has stopped working, because the agent continues with its last valid configuration.
    report: (problem) => local.services.agentChecks.reportConfig('files', problem),
  });
}
