/** The request with which `rollcall repair` and the process of an attempt talk to the agent. */
import type { ApiRepairAnswer } from '../../api/http/consul/agent-checks-schemas.ts';
import { type AgentOptions, apiOf } from '../common-options.ts';
import { parseJson, pathSegment } from '../http-api.ts';
import { type Io, stripControlChars } from '../terminal.ts';

export interface RepairOptions extends AgentOptions {
  readonly atMost: { readonly Attempts: number; readonly WindowMs: number };
  readonly timeout: number;
}

export type AskAgent = (step: object) => Promise<ApiRepairAnswer>;

/** `signal` cancels the requests. */
export function agentOf(check: string, options: RepairOptions, io: Io, signal: AbortSignal): AskAgent {
  const api = apiOf(options, { ...io, signal }, 'recovery');
  return async (step) => {
    const body = JSON.stringify({ ...options.atMost, TimeoutMs: options.timeout, ...step });
    return parseJson(await api.put(`/v1/agent/check/repair/${pathSegment(check)}`, {}, body, 0), api.base);
  };
}

/** Returns a function that prints a line about the check, unless the line repeats the one before. */
export function printerOf(check: string, io: Pick<Io, 'print'>): (text: string) => Promise<void> {
  let printed = '';
  return async (text) => {
    if (text === printed || text === '') return;
    printed = text;
    await io.print(`${stripControlChars(`${check}: ${text}`)}\n`);
  };
}
