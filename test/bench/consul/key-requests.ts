/** Requests and figures that the benchmarks of the key/value store share. */
import { randomBytes } from 'node:crypto';
import { type Agent, host, put } from './cluster.ts';

export function keyName(number: number): string {
  return `app/service-${number % 1_000}/setting-${number}`;
}

export function getRequest(target: string): string {
  return `GET ${target} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
}

/** `value` is ASCII. */
export function putRequest(key: string, value: string): string {
  return `PUT /v1/kv/${key} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${value.length}\r\n\r\n${value}`;
}

/**
 * Writes the keys from 0 to `count - 1` with random values, in transactions of 64 keys over 8 connections.
 */
export async function loadKeys(agent: Pick<Agent, 'port'>, count: number, valueBytes: number): Promise<void> {
  let next = 0;
  const writer = async () => {
    while (next < count) {
      const operations = Array.from({ length: Math.min(64, count - next) }, () => ({
        KV: { Verb: 'set', Key: keyName(next++), Value: randomBytes(valueBytes).toString('base64') },
      }));
      await put(agent, '/v1/txn', operations);
    }
  };
  await Promise.all(Array.from({ length: 8 }, writer));
}

export async function termOf({ port }: Agent): Promise<number> {
  const response = await fetch(`http://${host}:${port}/v1/agent/self`);
  return Number(((await response.json()) as { Stats: { raft: { term: string } } }).Stats.raft.term);
}
