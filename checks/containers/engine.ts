/** Reads containers and their events through Docker's HTTP API, which Podman offers too. It only sends GET requests. */
import { type HttpClient, type HttpResponse, NetworkError } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import { textOf } from '../output-buffer.ts';
import type { RunContext } from '../types/check-type.ts';

/** Maximum size of a response from Docker or Podman. This is enough for a list of about 5,000 containers. */
const responseBytesMax = 16_777_216;

/** The fields of the API's `ContainerState` that the check uses. Times are RFC 3339 texts. */
export interface ContainerState {
  /** For example `created`, `running`, `paused`, `restarting`, `exited` or `dead`. */
  readonly Status: string;
  readonly ExitCode: number;
  readonly OOMKilled: boolean;
  readonly Error: string;
  readonly StartedAt: string;
  readonly FinishedAt: string;
  /** The result of the container's own health check. Without one, the field is missing or its status is ''. */
  readonly Health?: {
    readonly Status: string;
    readonly Log: ReadonlyArray<{ readonly Output: string }> | null;
  } | null;
}

/** The result of inspecting one container. */
export interface Container {
  readonly Id: string;
  readonly State: ContainerState;
  /** Number of automatic restarts since somebody last started the container. */
  readonly RestartCount: number;
  readonly HostConfig?: { readonly RestartPolicy?: { readonly Name?: string } | null };
}

export interface ListedContainer {
  readonly id: string;
  readonly name: string;
}

export interface ContainerEvent {
  /** One of `start`, `die`, `stop`, `kill` and, only with Podman, `cleanup`. */
  readonly action: string;
  readonly atWallMs: number;
  /** The exit code of a `die` event. It has no meaning for other events. */
  readonly exitCode: number;
}

/**
 * The server at the Docker or Podman socket has responded with an error, or with something that is not
 * Docker's API.
 */
export class EngineError extends Error {}

/**
 * A client for Docker's or Podman's API, for one run of a check. All its requests share the timeout of that
 * run. All methods reject with a `NetworkError` or an `EngineError`.
 */
export class Engine {
  /** Whether the engine is Podman. This is known after the first response. */
  isPodman = false;
  readonly socketPath: string;
  readonly #http: HttpClient;
  readonly #clock: Clock;
  readonly #signal: RunContext['signal'];
  readonly #endsAtMs: number;

  constructor(http: HttpClient, clock: Clock, socketPath: string, { signal, timeoutMs }: RunContext) {
    this.socketPath = socketPath;
    this.#http = http;
    this.#clock = clock;
    this.#signal = signal;
    this.#endsAtMs = clock.nowMs() + timeoutMs;
  }

  /** The time until the run times out. */
  get remainingMs(): number {
    return this.#endsAtMs - this.#clock.nowMs();
  }

  /** Lists all containers, also those that do not run. */
  async list(): Promise<ListedContainer[]> {
    const rows = jsonOf<Array<{ Id?: string; Names?: string[] } | null>>(
      await this.#get('/containers/json?all=1'),
    );
    if (!Array.isArray(rows)) throw notTheApi();
    return rows.map((row) => {
      if (typeof row?.Id !== 'string') throw notTheApi();
      // Docker also lists the names of links, such as `/web/db` for the container `/db`.
      const name = row.Names?.find((each) => each.lastIndexOf('/') === 0);
      return { id: row.Id, name: name?.slice(1) ?? row.Id };
    });
  }

  /**
   * Returns the details of a container, or null if the container has been removed. Each container must be
   * inspected, because Podman's list of containers does not include their health.
   */
  async inspect(id: string): Promise<Container | null> {
    const response = await this.#get(`/containers/${encodeURIComponent(id)}/json`);
    if (response.status === 404) return null;
    const container = jsonOf<Container>(response);
    if (typeof container.State?.Status !== 'string') throw notTheApi();
    return container;
  }

  /**
   * Whether Podman has recorded that somebody stopped the container or sent it a signal since its last start. Always
   * false with Docker and with older versions of Podman, such as 4.3.1, whose APIs do not show this.
   */
  async isStoppedByUser(id: string): Promise<boolean> {
    if (!this.isPodman) return false;
    const response = await this.#get(`/v4.0.0/libpod/containers/${encodeURIComponent(id)}/json`);
    if (response.status !== 200) return false;
    return jsonOf<{ State?: { StoppedByUser?: boolean } }>(response).State?.StoppedByUser === true;
  }

  /**
   * Returns the events of a container that the engine still has, oldest first. Docker keeps only the last 256 events of
   * the whole host, in memory. Podman can be configured to keep none.
   */
  async events(id: string, sinceWallMs: number): Promise<ContainerEvent[]> {
    const seconds = (wallMs: number) => (Math.max(1_000, wallMs) / 1_000).toFixed(3);
    // Podman's filter calls the event `died`, but its response calls it `die`, as Docker does.
    const event = ['start', 'die', 'died', 'stop', 'kill', 'cleanup'];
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
      .map((line) =>
        parse<{ Action: string; timeNano: number; Actor?: { Attributes?: { exitCode?: string } } }>(line),
      )
      .map(({ Action, timeNano, Actor }) => ({
        action: Action,
        atWallMs: timeNano / 1e6,
        exitCode: Number(Actor?.Attributes?.exitCode),
      }))
      .sort((a, b) => a.atWallMs - b.atWallMs);
  }

  async #get(path: string): Promise<HttpResponse> {
    if (this.remainingMs <= 0) throw new NetworkError('ETIMEDOUT', 'the run has timed out');
    const response = await this.#http.request({
      method: 'GET',
      url: `http://docker${path}`,
      headers: [],
      body: '',
      timeoutMs: Math.max(1, this.remainingMs),
      bodyBytesMax: responseBytesMax,
      redirectsMax: 0,
      socketPath: this.socketPath,
      signal: this.#signal,
    });
    if (response.bodyError) throw response.bodyError;
    if (response.body.length >= responseBytesMax) throw new EngineError('the response is larger than 16 MiB');
    this.isPodman ||= response.headers['libpod-api-version'] !== undefined;
    return response;
  }
}

function jsonOf<Body>({ status, body }: HttpResponse): Body {
  if (status === 200) return parse<Body>(textOf(body));
  const { message = '' } = parse<{ message?: string }>(textOf(body));
  throw new EngineError(`status ${status} ${message}`.trim());
}

function parse<Body>(text: string): Body {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value as Body;
  } catch {
    // Do not pass on the error of JSON.parse. It quotes the response, which may come from any program behind
    // the socket and must not appear in the check's output.
  }
  throw notTheApi();
}

function notTheApi(): EngineError {
  return new EngineError("the response is not one of Docker's API");
}
