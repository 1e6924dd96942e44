/**
 * The subfolder of the data directory with the results of enrollment. It is written before the agent first
 * starts. Every command needs this name, and should not load `store/data-dir.ts` for it.
 */
export const enrollmentFolder = 'enrollment';

/** The subfolder that takes the place of the configuration directory for an agent that sets itself up. */
export const ownConfigFolder = 'config';
