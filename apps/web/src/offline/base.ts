/** The path below which the app is served, such as `/cloud`; empty at the root. */
export const BASE = self.location.pathname.replace(/\/worker\.js$/, '');
