/**
 * Reads containers and their events through Docker's HTTP API, which Podman offers too. It only sends GET
 * requests.
 */

import { tryParseJson } from '../../proto/parse/try-parse-json.ts';
import {
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
  NetworkError,
} from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { durationText } from '../../proto/time/duration.ts';
import { textOf } from '../output-buffer.ts';
import type { RunContext } from '../types/check-type.ts';
import { versionPrefix } from './api-version.ts';
import {
  type DockerService,
  type HostState,
  readDockerService,
  readHostState,
  type ShowProperties,
} from './engine-service.ts';

/** Maximum size of a response from Docker or Podman. This is enough for a list of about 5,000 containers. */
const responseBytesMax = 16_777_216;
const attemptsMax = 3;
/**
 * For how long a boot excuses what does not run. One unit that hangs keeps systemd in the state `starting`
 * for ever.
 */
const bootMsMax = 180_000;
/** After this time, the stream of events is closed, and the next run opens a new stream. */
const followMsMax = 7 * 86_400_000;

/** The fields of the API's `ContainerState` that the check uses. Times are RFC 3339 texts. */
export interface ContainerState {
  /** For example `created`, `running`, `paused`, `restarting`, `exited` or `dead`. */
  readonly Status: string;
  readonly ExitCode: number;
  readonly OOMKilled: boolean;
  readonly Error: string;
  readonly StartedAt: string;
  readonly FinishedAt: string;
  /**
   * The result of the container's own health check. Without one, the field is missing or its status is ''.
   */
  readonly Health?: {
    readonly Status: string;
    readonly FailingStreak?: number;
    readonly Log: ReadonlyArray<{
      readonly Output: string;
      readonly End?: string;
      readonly ExitCode?: number;
    }> | null;
  } | null;
}

/** The result of inspecting one container. */
export interface Container {
  readonly Id: string;
  readonly Name?: string;
  readonly Created: string;
  readonly State: ContainerState;
  /** Number of automatic restarts since somebody last started the container. */
  readonly RestartCount: number;
  readonly Config?: {
    readonly AttachStdout?: boolean;
    readonly Labels?: Labels | null;
    /** The durations are in nanoseconds. */
    readonly Healthcheck?: Readonly<
      Partial<Record<'Interval' | 'Timeout' | 'StartPeriod' | 'Retries', number>>
    > | null;
  };
  readonly HostConfig?: {
    readonly AutoRemove?: boolean;
    readonly LogConfig?: { readonly Type?: string } | null;
    readonly PortBindings?: object | null;
    readonly RestartPolicy?: { readonly Name?: string } | null;
  };
}

type Labels = Readonly<Record<string, string>>;

/** What only Podman's own API tells about a container. */
interface PodmanDetails {
  /** `StoppedByUser` is also true after any signal. Podman 4.3.1 lacks the field. */
  readonly State?: { readonly StoppedByUser?: boolean };
  readonly Config?: {
    readonly CreateCommand?: readonly string[];
    readonly HealthcheckOnFailureAction?: string;
    readonly StartupHealthCheck?: object;
  };
}

export interface ListedContainer {
  readonly id: string;
  readonly name: string;
  readonly labels: Labels;
  /** As `ContainerState.Status`. */
  readonly state: string;
  readonly createdWallMs: number;
}

export interface SwarmService {
  readonly name: string;
  /** Number of replicas that run on any host. `desired` is the number that should. */
  readonly running: number;
  readonly desired: number;
  readonly isUpdating: boolean;
  readonly isJob: boolean;
}

export interface ContainerEvent {
  /** One of `start`, `die`, `stop`, `kill`, `unpause` and, only with Podman, `cleanup`. */
  readonly action: string;
  readonly atWallMs: number;
  /** The exit code of a `die` event. It has no meaning for other events. */
  readonly exitCode: number;
  /** The number of the signal of Docker's `kill` event. Otherwise null. */
  readonly signal: number | null;
}

/** An event with its container. The action can also be `destroy`. */
export type FollowedEvent = ContainerEvent & Pick<ListedContainer, 'id' | 'name' | 'labels'>;

/**
 * The server at the Docker or Podman socket has responded with an error, or with something that is not
 * Docker's API.
 */
class EngineError extends Error {}

/**
 * A client for Docker's or Podman's API, for one run of a check. Its requests share the timeout of that
 * run. Unless stated otherwise, the methods reject with a `NetworkError` or an `EngineError`.
 */
export class Engine {
  /** Whether the engine is Podman. This is known after the first response. */
  isPodman = false;
  /** What systemd has last said about Docker. Null if systemd does not run Docker at this socket. */
  dockerService: DockerService | null = null;
  readonly socketPath: string;
  readonly #http: HttpClient;
  readonly #clock: Clock;
  readonly #show: ShowProperties;
  readonly #context: RunContext;
  readonly #endsAtMs: number;
  #hostState: Promise<HostState | null> | undefined;
  #prefix: string | undefined;

  constructor(
    { http, clock, show }: { http: HttpClient; clock: Clock; show: ShowProperties },
    socketPath: string,
    context: RunContext,
  ) {
    this.socketPath = socketPath;
    this.#http = http;
    this.#clock = clock;
    this.#show = show;
    this.#context = context;
    this.#endsAtMs = clock.nowMs() + context.timeoutMs;
  }

  /** The time until the run times out. */
  get remainingMs(): number {
    return this.#endsAtMs - this.#clock.nowMs();
  }

  /** Returns null on a host without systemd. */
  hostState(): Promise<HostState | null> {
    this.#hostState ??= readHostState(this.#show, this.#remainingContext());
    return this.#hostState;
  }

  async isHostBootingOrShuttingDown(): Promise<boolean> {
    const host = await this.hostState();
    if (host === null) return false;
    return host.isShuttingDown || (host.isBooting && this.#clock.wallMs() - host.bootWallMs < bootMsMax);
  }

  /** Waits for at most half of the remaining time. */
  async wait(delayMs: number): Promise<void> {
    const waitMs = Math.max(0, Math.min(delayMs, this.remainingMs / 2));
    await new Promise<void>((resolve) => this.#clock.after(waitMs, resolve));
    await this.#readDockerService();
  }

  /** Lists all containers, also those that do not run. Call it before the other requests. */
  async list(): Promise<ListedContainer[]> {
    await this.#readDockerService();
    type Row = { Id?: string; Names?: string[]; Labels?: Labels | null; State: string; Created: number };
    const rows = jsonOf<Array<Row | null>>(await this.#getWithRetries('/containers/json?all=1'));
    if (!Array.isArray(rows)) throw notTheApi();
    // The request has waited for a Docker that was starting, so the time at which Docker became ready has
    // changed.
    if (this.dockerService?.isReady === false) await this.#readDockerService();
    return rows.map((row) => {
      if (typeof row?.Id !== 'string') throw notTheApi();
      // Docker also lists the names of links, such as `/web/db` for the container `/db`.
      const name = row.Names?.find((each) => each.lastIndexOf('/') === 0);
      return {
        id: row.Id,
        name: name?.slice(1) ?? row.Id,
        labels: row.Labels ?? {},
        state: row.State,
        createdWallMs: row.Created * 1_000,
      };
    });
  }

  /**
   * Returns the details of a container, or null if the container has been removed. Each container must be
   * inspected, because Podman's list of containers does not include their health.
   */
  async inspect(id: string): Promise<Container | null> {
    const response = await this.#getWithRetries(`/containers/${encodeURIComponent(id)}/json`);
    if (response.status === 404) return null;
    const container = jsonOf<Container>(response);
    if (typeof container.State?.Status !== 'string') throw notTheApi();
    return container;
  }

  /** Returns an empty object with Docker. */
  async podmanDetails(id: string): Promise<PodmanDetails> {
    if (!this.isPodman) return {};
    const response = await this.#request(`/v4.0.0/libpod/containers/${encodeURIComponent(id)}/json`);
    return response.status === 200 ? jsonOf<PodmanDetails>(response) : {};
  }

  async isSwarmManager(): Promise<boolean> {
    const info = jsonOf<{ Swarm?: { ControlAvailable?: boolean } }>(await this.#get('/info'));
    return info.Swarm?.ControlAvailable === true;
  }

  /** Lists the services of the whole swarm. Only a manager answers. */
  async swarmServices(): Promise<SwarmService[]> {
    interface Row {
      Spec?: { Name: string };
      ServiceStatus?: { RunningTasks: number; DesiredTasks: number };
      UpdateStatus?: { State?: string };
      JobStatus?: object;
    }
    const rows = jsonOf<Array<Row | null>>(await this.#get('/services?status=true'));
    if (!Array.isArray(rows)) throw notTheApi();
    return rows.map((row) => {
      if (!row?.Spec || !row.ServiceStatus) throw notTheApi();
      return {
        name: row.Spec.Name,
        running: row.ServiceStatus.RunningTasks,
        desired: row.ServiceStatus.DesiredTasks,
        isUpdating: ['updating', 'rollback_started'].includes(row.UpdateStatus?.State ?? ''),
        isJob: row.JobStatus !== undefined,
      };
    });
  }

  /**
   * Returns the events of a container that the engine still has, oldest first. Docker keeps only the last 256
   * events of the whole host, in memory. Podman can be configured to keep none.
   */
  async events(id: string, sinceWallMs: number): Promise<ContainerEvent[]> {
    const seconds = (wallMs: number) => (Math.max(1_000, wallMs) / 1_000).toFixed(3);
    // Podman's filter calls the event `died`, but its response calls it `die`, as Docker does.
    const event = ['start', 'die', 'died', 'stop', 'kill', 'unpause', 'cleanup', 'oom'];
    const nowWallMs = this.#clock.wallMs();
    const query = new URLSearchParams({
      filters: JSON.stringify({ type: ['container'], container: [id], event }),
      since: seconds(Math.min(sinceWallMs, nowWallMs)),
      // Ask for past events only, and not for an endless stream. Docker needs `until` for that. Podman needs
      // `stream=false` instead, because version 4.3.1 returns nothing if `until` is in the past.
      ...(this.isPodman ? { stream: 'false' } : { until: seconds(nowWallMs) }),
    });
    const response = await this.#get(`/events?${query}`);
    if (response.status !== 200) return [];
    const lines = textOf(response.body).split('\n');
    return lines
      .filter((line) => line !== '')
      .map(parseEvent)
      .sort((a, b) => a.atWallMs - b.atWallMs);
  }

  /**
   * Passes each event to `onEvent`, also after the run, until `onEvent` resolves with false, the connection
   * ends or the check is stopped. Does nothing if the check runs only once. A failed request does not reject,
   * because the next run reports it.
   */
  async followEvents(onEvent: (event: FollowedEvent) => Promise<boolean>): Promise<void> {
    const signal = this.#context.stopSignal;
    if (signal === undefined) return;
    const event = this.isPodman ? ['die', 'died'] : ['start', 'kill', 'die', 'stop', 'destroy'];
    const query = new URLSearchParams({ filters: JSON.stringify({ type: ['container'], event }) });
    // Docker's past events are all from its current process. Those of Podman would include earlier shutdowns.
    if (!this.isPodman) query.set('since', '1');
    let incomplete = '';
    const onBodyPart = async (part: Uint8Array) => {
      const lines = (incomplete + textOf(part)).split('\n');
      incomplete = lines.pop()!;
      for (const line of lines) if (!(await onEvent(parseEvent(line)))) return false;
      return incomplete.length < responseBytesMax;
    };
    await this.#get(`/events?${query}`, { timeoutMs: followMsMax, signal, onBodyPart }).catch(
      ignoreFailedRequest,
    );
  }

  /**
   * Whether neither the host nor Docker has begun to shut down since the run. False if that cannot be found
   * out.
   */
  async isStillRunning(): Promise<boolean> {
    const context = { ...this.#context, signal: this.#context.stopSignal ?? this.#context.signal };
    const before = this.dockerService;
    const [host, service] = await Promise.all([
      readHostState(this.#show, context),
      before && readDockerService(this.#show, this.socketPath, context),
    ]);
    if (host?.isShuttingDown) return false;
    if (this.isPodman) return host !== null;
    // A Docker that became ready later is another process. The first process may still have been starting in
    // the run.
    if (before?.downReason === null)
      return (
        host !== null &&
        service?.isReady === true &&
        (!before.isReady || service.readyWallMs === before.readyWallMs)
      );
    // Without its unit, ask Docker itself, which closes its socket before it stops the containers.
    const { timeoutMs, signal } = context;
    return (await this.#get('/version', { timeoutMs, signal }).catch(ignoreFailedRequest)) !== undefined;
  }

  /** Describes a failed request. Any other error is a bug and is rethrown. */
  explain(error: unknown): string {
    const { socketPath } = this;
    if (error instanceof EngineError) return `${socketPath}: ${error.message}`;
    if (!(error instanceof NetworkError)) throw error;
    switch (error.code) {
      case 'EACCES':
        return `permission denied for ${socketPath}. The user that runs the check needs access to the socket and its folder, for Docker through the group docker. To give the agent access, run \`sudo rollcall enroll --allow containers\` and restart the agent`;
      case 'ECONNREFUSED':
        return `nothing listens at ${socketPath}. Is Docker or the Podman service running?`;
      case 'ETIMEDOUT':
        return `${socketPath} did not respond within ${durationText(this.#context.timeoutMs, 'exact')}`;
      default:
        return error.message;
    }
  }

  async #readDockerService(): Promise<void> {
    if (this.isPodman) return;
    this.dockerService = await readDockerService(this.#show, this.socketPath, this.#remainingContext());
  }

  #remainingContext(): RunContext {
    return { ...this.#context, timeoutMs: Math.max(1, Math.ceil(this.remainingMs)) };
  }

  /**
   * Repeats a request after status 500, with which Podman answers if a container ends while Podman reads it.
   */
  async #getWithRetries(path: string): Promise<HttpResponse> {
    for (let attempt = 1; ; attempt++) {
      const response = await this.#get(path);
      if (response.status !== 500 || attempt === attemptsMax) return response;
    }
  }

  async #get(path: string, options: Partial<HttpRequest> = {}): Promise<HttpResponse> {
    this.#prefix ??= await versionPrefix((ping) => this.#request(ping));
    return this.#request(this.#prefix + path, options);
  }

  async #request(path: string, options: Partial<HttpRequest> = {}): Promise<HttpResponse> {
    if (this.dockerService?.startsOnConnection) throw new EngineError('Docker is not running');
    const { timeoutMs = this.remainingMs } = options;
    if (timeoutMs <= 0) throw new NetworkError('ETIMEDOUT', 'the run has timed out');
    const response = await this.#http.request({
      method: 'GET',
      url: `http://docker${path}`,
      headers: [],
      body: '',
      timeoutMs: Math.max(1, timeoutMs),
      bodyBytesMax: responseBytesMax,
      redirectsMax: 0,
      socketPath: this.socketPath,
      signal: this.#context.signal,
      ...options,
    });
    if (response.bodyError) throw response.bodyError;
    if (response.body.length >= responseBytesMax) throw new EngineError('the response is larger than 16 MiB');
    this.isPodman ||= response.headers['libpod-api-version'] !== undefined;
    return response;
  }
}

function parseEvent(line: string): FollowedEvent {
  type Row = { Action: string; timeNano: number; Actor?: { ID?: string; Attributes?: Labels } };
  const { Action, timeNano, Actor } = parse<Row>(line);
  const attributes = Actor?.Attributes ?? {};
  return {
    id: Actor?.ID ?? '',
    name: attributes.name ?? '',
    labels: attributes,
    action: Action,
    atWallMs: timeNano / 1e6,
    exitCode: Number(attributes.exitCode),
    signal: Number(attributes.signal) || null,
  };
}

function ignoreFailedRequest(error: unknown): undefined {
  if (!(error instanceof NetworkError || error instanceof EngineError)) throw error;
}

function jsonOf<Body>({ status, body }: HttpResponse): Body {
  if (status === 200) return parse<Body>(textOf(body));
  const { message = '' } = parse<{ message?: string }>(textOf(body));
  throw new EngineError(`status ${status} ${message}`.trim());
}

function parse<Body>(text: string): Body {
  const value = tryParseJson(text);
  if (typeof value === 'object' && value !== null) return value as Body;
  // The error must not quote the response, which may come from any program behind the socket.
  throw notTheApi();
}

function notTheApi(): EngineError {
  return new EngineError("the response is not one of Docker's API");
}
