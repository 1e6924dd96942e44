/**
 * Runs a program in a container, through the API of the Docker engine. Exit codes have the same meaning as
 * for scripts. The engine cannot kill the program, so it continues to run after a timeout.
 */

import { type HttpClient, type HttpResponse, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatDuration } from '../../proto/time/duration.ts';
import { versionPrefix } from '../containers/api-version.ts';
import { readDockerService, type ShowProperties } from '../containers/engine-service.ts';
import { OutputBuffer, textOf } from '../output-buffer.ts';
import { parsePerfdata, perfdataBytesMax } from '../perfdata.ts';
import { exitStatus } from '../script/exit-status.ts';
import { type CheckResult, type CheckType, critical, ifDenied } from './check-type.ts';

export { showWithSystemctl } from '../containers/engine-service.ts';

/** Maximum output that is read from the program. If the program writes more, the run ends as critical. */
const outputReadBytesMax = 8_388_608;
const responseBytesMax = 65_536;
/**
 * Size of a frame header in Docker's output stream: the stream number, three zero bytes, and a 4-byte length.
 */
const frameHeaderBytes = 8;
const stdoutNumber = 1;

export function dockerCheck(
  http: HttpClient,
  clock: Pick<Clock, 'nowMs'>,
  socketPath: string,
  show: ShowProperties,
): CheckType<SpecOf<'docker'>> {
  return {
    async run(spec, context) {
      const { container, args } = spec;
      const { timeoutMs, outputBytesMax, signal } = context;
      const endsAtMs = clock.nowMs() + timeoutMs;
      const service = await readDockerService(show, socketPath, context);
      if (service?.startsOnConnection)
        return critical(
          `create exec failed for container ${container}: docker.service ${service.downReason}`,
        );
      const request = async (
        method: 'GET' | 'POST',
        path: string,
        body: object,
        bytesMax = responseBytesMax,
      ) => {
        const response = await http.request({
          method,
          url: `http://docker${path}`,
          headers: [['Content-Type', 'application/json']],
          body: method === 'GET' ? '' : JSON.stringify(body),
          timeoutMs: Math.max(1, endsAtMs - clock.nowMs()),
          bodyBytesMax: bytesMax,
          redirectsMax: 0,
          socketPath,
          signal,
        });
        if (response.bodyError) throw response.bodyError;
        return response;
      };
      try {
        const prefix = await versionPrefix((path) => request('GET', path, {}));
        const createOptions = { AttachStdout: true, AttachStderr: true, Cmd: args };
        const created = await request(
          'POST',
          `${prefix}/containers/${encodeURIComponent(container)}/exec`,
          createOptions,
        );
        if (created.status !== 201) {
          return critical(`create exec failed for container ${container}: ${errorText(created)}`);
        }
        const exec = (JSON.parse(textOf(created.body)) as { Id: string }).Id;
        const startOptions = { Detach: false, Tty: false };
        const started = await request(
          'POST',
          `${prefix}/exec/${exec}/start`,
          startOptions,
          outputReadBytesMax,
        );
        if (started.status !== 200) {
          return critical(`start exec failed for container ${container}: ${errorText(started)}`);
        }
        const inspected = await request('GET', `${prefix}/exec/${exec}/json`, {});
        return resultOf(started.body, inspected, outputBytesMax, spec);
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        return critical(
          error.code === 'ETIMEDOUT'
            ? `Timed out (${formatDuration(timeoutMs)}) running check in container ${container}`
            : `create exec failed for container ${container}: ${error.message}`,
          ifDenied(error, socketPath),
        );
      }
    },
  };
}

function resultOf(
  stream: Uint8Array,
  inspected: HttpResponse,
  outputBytesMax: number,
  spec: SpecOf<'docker'>,
): CheckResult {
  const output = joinFrames(stream, outputBytesMax);
  const { Running, ExitCode } = JSON.parse(textOf(inspected.body)) as {
    Running?: boolean;
    ExitCode?: number | null;
  };
  if (Running === true || typeof ExitCode !== 'number') {
    return critical(`The program in the container wrote more than ${outputReadBytesMax} bytes\n${output}`);
  }
  const whole = joinFrames(stream, Math.max(outputBytesMax, perfdataBytesMax));
  const metrics = parsePerfdata(whole);
  const stdout = joinFrames(stream, perfdataBytesMax, stdoutNumber);
  const status = exitStatus(ExitCode, { stdout, output: whole }, spec);
  return { status, output, metrics, details: { exitCode: ExitCode } };
}

/** Joins the frames in which the Docker engine sends stdout and stderr into one text, or only those of one stream. */
function joinFrames(stream: Uint8Array, outputBytesMax: number, onlyNumber?: number): string {
  const output = new OutputBuffer(outputBytesMax);
  const frames = Buffer.from(stream);
  for (let start = frameHeaderBytes; start <= frames.length;) {
    const end = start + frames.readUInt32BE(start - 4);
    if (onlyNumber === undefined || frames[start - frameHeaderBytes] === onlyNumber)
      output.push(frames.subarray(start, end));
    start = end + frameHeaderBytes;
  }
  return textOf(output.bytes());
}

function errorText({ status, body }: HttpResponse): string {
  const text = textOf(body);
  try {
    return String((JSON.parse(text) as { message?: string }).message ?? text);
  } catch {
    return `${status} ${text.slice(0, 500)}`;
  }
}
