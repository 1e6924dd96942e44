/**
 * Polls the state of the agent and the servers every few seconds, so that the page never shows old data as if
 * it were current.
 */

import { computed, signal } from '@preact/signals';
import type { ClusterStatus, ServerState } from '../../api/http/ui/cluster-status-schemas.ts';
import { request } from './api.ts';
import { follow } from './polled.ts';
import { root } from './root.ts';
import { describeTrouble, type Trouble } from './trouble.ts';

const everyMs = 4_000;
const serversKey = `rollcall-pages${root}`;

export const status = signal<ClusterStatus | null>(null);
/** When the agent last responded, in Unix milliseconds by the browser's clock. */
export const heardWallMs = signal(Date.now());
/**
 * When the page last saw that the servers had a leader, in Unix milliseconds by the browser's clock. It is 0
 * if the page never saw a leader.
 */
export const leaderSeenWallMs = signal(0);
/** True if the last status request to the agent failed. */
export const isLost = signal(false);
/** The browser's current time in Unix milliseconds, updated every second. */
export const nowWallMs = signal(Date.now());
/**
 * How far the agent's clock is ahead of the browser's. Ages are computed with the agent's clock, because the
 * browser's may be wrong.
 */
const clockSkewMs = signal(0);
export const agentNowWallMs = computed(() => nowWallMs.value + clockSkewMs.value);

export const trouble = computed<Trouble | null>(() =>
  describeTrouble({
    status: status.value,
    isLost: isLost.value,
    silentMs: nowWallMs.value - heardWallMs.value,
    leaderlessMs: nowWallMs.value - (leaderSeenWallMs.value || performance.timeOrigin),
  }),
);

export interface OtherPage {
  readonly name: string;
  readonly url: string;
}

/**
 * URLs of the web page on the other servers. They are stored in the browser, so that the page can offer them
 * if this agent goes down.
 */
export const otherPages = signal<readonly OtherPage[]>(JSON.parse(localStorage.getItem(serversKey) ?? '[]'));

function onStatus(answer: ClusterStatus | undefined, error: string): void {
  isLost.value = error !== '';
  if (answer === undefined || error !== '') return;
  status.value = answer;
  heardWallMs.value = Date.now();
  if (answer.Leader !== '') leaderSeenWallMs.value = Date.now();
  clockSkewMs.value = Date.parse(answer.Time) - Date.now();
  remember(answer);
}

function remember({ Agent, Servers }: ClusterStatus): void {
  const isUseful = ({ Name, Page, State }: ServerState) => Page !== '' && Name !== Agent && State === 'alive';
  const pages = Servers.filter(isUseful).map(({ Name, Page }) => ({
    name: Name,
    url: Page,
  }));
  const text = JSON.stringify(pages);
  if (text === JSON.stringify(otherPages.peek())) return;
  otherPages.value = pages;
  localStorage.setItem(serversKey, text);
}

export function startStatus(): void {
  setInterval(() => {
    nowWallMs.value = Date.now();
  }, 1_000);
  const path = '/v1/status/cluster';
  const read = (stop: AbortSignal) => request<ClusterStatus>(path, { timeoutMs: 8_000, signal: stop });
  void follow(path, { everyMs, always: true, read }, new AbortController().signal, onStatus);
}
