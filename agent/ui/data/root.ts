/**
 * The path prefix under which a reverse proxy serves the agent, such as `/rollcall`, or '' if there is none.
 * It is the part of the URL before `/ui`, `/status` or the final `/`.
 */
export const root = location.pathname.replace(/\/(ui(\/.*)?|status)?$/, '');
