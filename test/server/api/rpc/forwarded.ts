/** The RPC parameters with which an agent forwards an HTTP request. */
export const forwarded = (query = '', param = '') => ({ param, query });
