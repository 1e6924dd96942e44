/**
 * The form of one entry in the list of services that a host may register. The commands check it too, without
 * loading the schemas.
 */
export const servicePattern = /^!?[\w.:/@+*?-]+$/;
export const servicePatternLengthMax = 128;
export const servicePatternRule = 'must be one service name or pattern, such as shop, web-* or !db';

/** The list of a remote host whose join token has none. */
export const noService = ['!*'] as const;

/** Returns a list of allowed services as commands print it. */
export function servicesText(services: readonly string[]): string {
  return services.join() === noService.join() ? 'no services' : services.join(' ');
}
