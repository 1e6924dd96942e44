import { expect, test } from 'vitest';
import { LightAbortController } from '../../../../proto/runtime/tasks/light-abort.ts';

test.each([AbortController, LightAbortController])(
  '%o calls the remaining listeners once, in order',
  (Controller) => {
    const controller = new Controller();
    const { signal } = controller;
    const calls: string[] = [];
    const removed = () => calls.push('removed');
    signal.addEventListener('abort', () => {
      calls.push(`first: ${signal.aborted}`);
      signal.removeEventListener('abort', removed);
    });
    signal.addEventListener('abort', removed);
    signal.addEventListener('abort', () => calls.push('last'));
    expect(signal.aborted).toBe(false);
    const reason = new Error('stopped');
    controller.abort(reason);
    signal.addEventListener('abort', () => calls.push('late'));
    controller.abort(new Error('again'));
    expect(calls).toEqual(['first: true', 'last']);
    expect(signal.reason).toBe(reason);
  },
);
