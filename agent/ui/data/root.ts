/** The path below which a proxy serves the agent, such as `/rollcall`; otherwise ''. The pages are at `/ui`, `/status` and `/`. */
export const root = location.pathname.replace(/\/(ui(\/.*)?|status)?$/, '');
