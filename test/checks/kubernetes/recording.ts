/** Runs the check on the answers that `record.ts` has recorded from a real cluster. */
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import type { KubernetesApi } from '../../../checks/kubernetes/api.ts';
import type { CheckResult } from '../../../checks/types/check-type.ts';
import { kubernetesCheck } from '../../../checks/types/kubernetes.ts';
import type { CheckMemory } from '../../../proto/runtime/check-host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { parseCheckDefinition, type SpecOf } from '../../../proto/schema/definitions.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests change any field of the recorded JSON
export type Json = any;

export interface Frame {
  wallMs: number;
  objects: Json[];
  /** Returns the error with which a list fails. */
  errorFor?: (path: string) => Error | undefined;
}

const file = new URL('../../fixtures/kubernetes/story.json.br', import.meta.url);
const recording = JSON.parse(brotliDecompressSync(readFileSync(file)).toString());

/** One frame for every 15 s of `story.ts`. */
export const frames: readonly Frame[] = recording.frames.map(({ wallMs, objects }: Frame) => ({
  wallMs,
  objects: objects.map((number) => recording.objects[number]),
}));

/** Returns a copy of a frame, which a test may change. */
export const frameAt = (minutes: number): Frame => structuredClone(frames[minutes * 4]!);

export function specOf(keys: object): SpecOf<'kubernetes'> {
  const parsed = parseCheckDefinition({ id: 'cluster', kubernetes: '*', interval: '15s', ...keys });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition.spec as SpecOf<'kubernetes'>;
}

/** Returns a function that runs one check. Its memory passes through JSON, and its clock is a day ahead. */
export function newCheck(keys: object = {}): (frame: Frame) => Promise<CheckResult> {
  const spec = specOf(keys);
  let memory: CheckMemory = new Map();
  return ({ wallMs, objects, errorFor }) => {
    const list: KubernetesApi['list'] = async (path, receive) => {
      const error = errorFor?.(path);
      if (error) throw error;
      for (const object of objects) if (path.includes(`/${object.kind.toLowerCase()}s`)) receive(object);
      return wallMs;
    };
    const clock = { ...hostClock(), wallMs: () => wallMs + 86_400_000 };
    const type = kubernetesCheck({ clock, openKubernetes: async () => ({ list }) as KubernetesApi });
    memory = new Map(JSON.parse(JSON.stringify([...memory])));
    const { signal } = new AbortController();
    return type.run(spec, {
      checkId: 'cluster',
      timeoutMs: 60_000,
      outputBytesMax: 4_096,
      signal,
      memory,
    });
  };
}
