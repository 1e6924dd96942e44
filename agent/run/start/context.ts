/** The context that is passed to every step of an agent's startup. */

import type { CheckHost } from '../../../checks/types/index.ts';
import { messageOf } from '../../../proto/errors.ts';
import type { RemoteNetwork } from '../../../proto/remote/network.ts';
import type { StreamNetwork } from '../../../proto/rpc/client.ts';
import type { Clock, Disk, Random, RuntimeFolder } from '../../../proto/runtime/host.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { ProcessKill } from '../../../proto/schema/absence.ts';
import type { HostLimit } from '../../../proto/schema/host-limits.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import type { startDns } from '../../api/dns/server.ts';
import type { HttpsOptions } from '../../api/http/https.ts';
import type { startHttp } from '../../api/http/server.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { CurrentConfig } from '../../config/reload/current-config.ts';
import type { ConfigFile } from '../../config/sources/files.ts';
import type { startGossip } from '../../gossip/runtime/gossip-client.ts';
import type { EnrollmentDialer } from '../../link/enrollment/connect-remote.ts';
import type { OwnCertificate } from '../../link/enrollment/renewal.ts';
import { agentIdentity } from '../../link/journal/agent-identity.ts';
import type { StartServer } from '../../link/servers/embedded-server.ts';
import type { AgentLogger } from '../../logger.ts';
import { KnownSecrets } from './known-secrets.ts';
import { Refusals } from './refusals.ts';
import { RunningParts } from './running-parts.ts';

/** The agent's access to its host: clock, disk, network and so on. */
export interface AgentHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  /**
   * The real disk, whose writes fail when it is full, if `disk` then continues in memory. Default: `disk`.
   */
  readonly directDisk?: Disk;
  /** Where the agent notes every few seconds that it runs. Default: the data directory, with syncs. */
  readonly runtimeFolder?: RuntimeFolder | undefined;
  /** Changes with each reboot and soft-reboot of the host. Null or missing if the system has no such id. */
  readonly bootId?: string | null;
  /** Whether the host is shutting down, or null without an answer. Undefined if the agent cannot ask. */
  readonly isShuttingDown?: (() => Promise<boolean | null>) | undefined;
  /** When the host booted, on its monotonic clock. Default: 0. */
  readonly bootedMs?: number;
  /**
   * The signal that ended the previous process of this agent. Null or missing if no signal ended it, or if
   * that is not known.
   */
  readonly previousKill?: ProcessKill | null;
  /** What checks cannot do on this host. Default: none. */
  readonly limits?: readonly HostLimit[];
  /** What checks need from the host, such as running programs and opening connections. */
  readonly checkHost: Omit<CheckHost, 'aliases' | 'leaderClock'>;
  readonly network: StreamNetwork;
  /**
   * The connections between remote agents and servers. Only a remote agent and a server with `ports.remote`
   * need it.
   */
  readonly remoteNetwork?: RemoteNetwork;
  /**
   * Opens the connection on which a remote agent asks to be enrolled again. Without it, the agent does not
   * ask.
   */
  readonly enrollmentDialer?: EnrollmentDialer;
  /**
   * Returns a number of milliseconds that grows by the time for which the host is suspended. The monotonic
   * clock leaves that time out. The number changes at no other time. Default: a constant.
   */
  readonly suspendedMs?: () => number;
  readonly startGossip: typeof startGossip;
  readonly startHttp: typeof startHttp;
  /** Certificates of the HTTP API; null without an HTTPS listener. */
  readonly httpsCertificates: HttpsOptions['certificates'];
  readonly startDns: typeof startDns;
  /** Runs its argument after this turn of the event loop: `setImmediate`. */
  readonly defer: (run: () => void) => void;
  /**
   * Registers a listener that is called with the error text when the agent can no longer write to its data
   * directory, and with null when it can again.
   */
  readonly onDiskProblem?: (listener: (problem: string | null) => void) => void;
}

export interface AgentOptions {
  /** Whether a remote agent ends with NODE_REMOVED if the servers no longer know it. Default: false. */
  readonly endsIfRemoved?: boolean;
  readonly config: AgentConfig;
  readonly host: AgentHost;
  readonly folder: DataFolder;
  readonly logger: AgentLogger;
  /** Function that starts the embedded server. Null on a client agent. */
  readonly startServer: StartServer | null;
  /** Gossip keys in base64, the primary key first. */
  readonly keys: readonly string[];
  /** The renewable certificate of an enrolled host. Undefined if the host is not enrolled. */
  readonly certificate?: OwnCertificate | undefined;
  /** Reads the configuration again, or only the secrets that `files` name. Rejects with all errors. */
  readonly readConfig: (files?: readonly ConfigFile[]) => Promise<AgentConfig>;
  /** Returns a fingerprint of the configuration files, which changes whenever the files change. */
  readonly configSignature: () => Promise<string>;
  /** Called when the agent has to stop. `failure` is null after a `leave` request over the HTTP API. */
  readonly onEnd: (failure: Error | null) => void;
}

export interface AgentContext extends AgentOptions {
  readonly current: CurrentConfig;
  readonly secrets: KnownSecrets;
  readonly identity: AgentIdentity;
  readonly running: RunningParts;
  readonly refusals: Refusals;
  readonly onBug: (error: unknown, where: string) => void;
}

export function agentContext(options: AgentOptions): AgentContext {
  const { config, folder, logger } = options;
  const running = new RunningParts(options);
  const refusals = new Refusals(options.host.clock, logger);
  running.onStop(() => refusals.stop());
  const current = new CurrentConfig(config);
  const secrets = new KnownSecrets();
  secrets.add(() => current.config.secrets);
  return {
    ...options,
    current,
    secrets,
    refusals,
    identity: agentIdentity(config, folder.meta.nodeId, options.host.limits),
    running,
    onBug: (error, where) => {
      const stack = error instanceof Error ? error.stack : undefined;
      logger.error(`internal error in ${where}: ${messageOf(error)}`, { stack });
    },
  };
}
