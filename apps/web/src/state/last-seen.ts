/** Lets the app start with data instead of asking for it: what the service worker has cached, or else an early answer. */
import type { Details, Listing, Session, SiteDetails } from '../api/schema';
import { BASE } from '../places/base';

export interface LastSeen {
  session: Session;
  site: SiteDetails | undefined;
  home: Listing | undefined;
  details: Details | undefined;
}

const API = `${BASE}/api/v1`;

/** Starts at once. The returned function waits for the cache, but not for the network. */
export function fetchLastSeen(): () => Promise<LastSeen | undefined> {
  let early: LastSeen | undefined;
  const cached = readAll((url) => caches.match(url, { cacheName: 'seen', ignoreVary: true }));
  void cached.then(async (found) => {
    if (found === undefined && location.pathname === `${BASE}/files`)
      early = await readAll((url) => fetch(url));
  });
  return async () => (await cached) ?? early;
}

async function readAll(get: (url: string) => Promise<Response | undefined>): Promise<LastSeen | undefined> {
  const read = async <T>(path: string) => {
    const response = await get(`${API}/${path}`);
    return response?.ok ? ((await response.json()) as T) : undefined;
  };
  try {
    const [session, site, home, details] = await Promise.all([
      read<Session>('session'),
      read<SiteDetails>('site'),
      read<Listing>('entries?path=%2F&limit=100'),
      read<Details>('entry?path=%2F'),
    ]);
    return session && !session.is_temporary ? { session, site, home, details } : undefined;
  } catch {
    // There is no cache without HTTPS. The app reports a failed request when it repeats it.
    return undefined;
  }
}
