/** `rollcall doctor`: prints the findings of a running agent, or examines this host for a configuration. */

import { stat } from 'node:fs/promises';
import { Command } from 'commander';
import { critical, type Diagnosis, type Finding, warning } from '../../../proto/schema/doctor-finding.ts';
import { type LoadRequest, type LoadResult, loadConfig } from '../../config/load.ts';
import { formatProblem, type Problem } from '../../config/problems.ts';
import { apiOf, connectionGroup, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { findEnrolledConfig } from '../enrollment/local-tokens.ts';
import { HttpError, parseJson } from '../http-api.ts';
import { adviceFor } from '../output/advice.ts';
import { paintStatus } from '../output/colors.ts';
import { wrapKeepingCommands } from '../output/width.ts';
import { type Display, Exit, exitFailed, exitUsage, type Io, stripControlChars } from '../terminal.ts';
import { givenOptions } from '../usage/argument-rules.ts';
import { becomeOwner, becomeServiceUser, hostOfService, serviceWith } from '../validate/as-service.ts';
import { examineStart } from '../validate/refused-start.ts';
import type { ServiceUnit } from '../validate/service-unit.ts';
import { startProblemsOf } from '../validate/start-problems.ts';
import { requestOf, withAgentFlags } from './agent.ts';

const help = `
Without options, the running agent examines itself. If the agent of an enrolled host does not answer, this command examines the host.
For another agent that does not start, run this command with sudo or as its user, and with its options:
  rollcall doctor --config /etc/rollcall.d --data-dir /var/lib/rollcall
The exit code is 1 if a finding is critical.`;

export function command(io: Io): Command {
  const agentFlags = withAgentFlags(new Command()).options.map((option) => option.attributeName());
  return withAgentFlags(withAgent(new Command()).optionsGroup('Options of an agent that is not running:'))
    .addHelpText('after', help)
    .addHelpText(
      'after',
      '\nTests without a running agent do not have the restrictions of the systemd service.',
    )
    .action(async (options: SharedOptions, doctor: Command) => {
      const flags = Object.entries(options).filter(([name]) => agentFlags.includes(name));
      const unused = givenOptions(doctor).find(
        ({ helpGroupHeading }) => helpGroupHeading === connectionGroup,
      );
      if (flags.length > 0 && unused !== undefined)
        throw new Exit(
          exitUsage,
          `${unused.long} is for a running agent, and cannot be used with the options of an agent that is not running`,
        );
      const diagnosis = await io.progress('Examining the host and its connections', () =>
        flags.length > 0 ? examineHost(Object.fromEntries(flags), io) : askAgent(options, io),
      );
      if (options.format === 'json') await printJson(io, diagnosis);
      else await io.print(formatDiagnosis(diagnosis, io.display));
      if (diagnosis.Findings.some(({ Status }) => Status === 'critical')) throw new Exit(exitFailed);
    });
}

async function askAgent(options: SharedOptions, io: Io): Promise<Diagnosis> {
  const api = apiOf(options, io, 'recovery');
  try {
    return parseJson(await api.put('/v1/agent/doctor'), api.base);
  } catch (error) {
    if (!(error instanceof Exit) || error.code !== exitFailed) throw error;
    const configDir = error instanceof HttpError ? undefined : findEnrolledConfig(api.base, io);
    // The agent did not answer. If this host was enrolled with a join token, its configuration folder is
    // known, so examine the host without the agent. The agent may be unable to start, for example because the
    // host was removed from the cluster.
    if (configDir !== undefined) {
      const { Node, Findings } = await examineHost({ config: [configDir] }, io);
      return { Node, Findings: [{ Subject: 'agent', ...critical(error.message, '') }, ...Findings] };
    }
    const local =
      'To examine this host without the agent, pass the options of the agent: rollcall doctor --config PATH --data-dir PATH';
    // Suggest the recovery token, because it is the only token that an agent can verify without a server.
    const recovery = `Use the token of acl.tokens.agent_recovery. ${local}`;
    const status = error instanceof HttpError ? error.status : 0;
    const advice = status === 403 ? adviceFor(error.message) || recovery : status >= 500 ? recovery : local;
    const ofStart = status === 0 ? await examineStart() : [];
    return { Node: '', Findings: [{ Subject: 'agent', ...critical(error.message, advice) }, ...ofStart] };
  }
}

async function examineHost(flags: Parameters<typeof requestOf>[0], io: Io): Promise<Diagnosis> {
  // Import this before switching to the agent's user, who may not be able to read this program's files.
  const { diagnose } = await import('../../run/doctor/diagnose.ts');
  const request = requestOf(flags);
  // Ask systemd before the switch too, because without D-Bus it answers only root.
  const refused = (await serviceWith(request.paths, io)) ? await examineStart() : [];
  const { config, problems, unit } = await loadAsAgent(request, io);
  const asFinding = (problem: Problem) => ({
    Subject: 'config',
    ...(problem.level === 'error' ? critical : warning)(formatProblem(problem), ''),
  });
  if (config === null) return { Node: '', Findings: [...refused, ...problems.map(asFinding)] };
  const ofStart = await startProblemsOf(config, unit);
  const { Node, Findings } = await diagnose(
    config,
    null,
    unit && { ...unit, read: hostOfService(unit).read },
  );
  // `startProblemsOf` and `diagnose` both report ports that are in use, so drop the duplicates.
  const isNew = ({ message }: Problem) => !Findings.some(({ Message }) => Message.includes(message));
  const ofConfig = [...problems, ...ofStart.filter(isNew)].map(asFinding);
  return { Node, Findings: [...refused, ...ofConfig, ...Findings] };
}

/**
 * Loads the configuration as the agent's user. If the command runs as root, it first switches to that user
 * permanently, so that the findings reflect that user's permissions. The switch also protects root. The
 * agent's user controls the data directory, and could replace the token file with a symlink to a file that
 * only root may read. Root would then send that file's content as the token.
 */
async function loadAsAgent(request: LoadRequest, io: Io): Promise<LoadResult & { unit?: ServiceUnit }> {
  const service = await serviceWith(request.paths, io);
  if (service?.isWhole && becomeServiceUser(service.unit)) {
    const flags = { ...service.request.flags, ...request.flags };
    const { unit } = service;
    return { ...(await loadConfig({ ...service.request, flags }, hostOfService(unit))), unit };
  }
  const loaded = await loadConfig(request);
  const dataDir = process.geteuid?.() === 0 ? loaded.config?.dataDir : null;
  const owner = dataDir ? await stat(dataDir).catch(() => null) : null;
  if (!owner?.uid) return loaded;
  becomeOwner(owner);
  return loadConfig(request);
}

function formatDiagnosis({ Node, Findings }: Diagnosis, display: Display): string {
  const counts = ['critical', 'warning', 'passing'].map(
    (status) => `${Findings.filter(({ Status }) => Status === status).length} ${status}`,
  );
  const summary = Node === '' ? '' : `\n${stripControlChars(Node)}: ${counts.join(', ')}\n`;
  return Findings.map((finding) => formatFinding(finding, display)).join('') + summary;
}

/**
 * Formats one finding, wrapping long text instead of cutting it. A command in backticks stays on one line, so
 * that it can be copied.
 */
function formatFinding({ Status, Subject, Message, Advice }: Finding, { columns, colors }: Display): string {
  const [status, subject] = [stripControlChars(Status).padEnd(10), stripControlChars(Subject).padEnd(14)];
  const indent = ' '.repeat(status.length + subject.length);
  const texts = Advice === '' ? [Message] : [Message, `→ ${Advice}`];
  const lines = texts
    .map(stripControlChars)
    .flatMap((text) => wrapKeepingCommands(text, columns - indent.length));
  return `${colors ? paintStatus(Status, status) : status}${subject}${lines.join(`\n${indent}`)}\n`;
}
