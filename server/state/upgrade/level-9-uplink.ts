import type { StepPart } from './step.ts';

export const uplink: StepPart = { formerRules: [] };
