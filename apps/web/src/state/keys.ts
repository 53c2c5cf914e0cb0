import type { Place } from '../places/place';

/** The keys of the query cache. Keys match by prefix, so each `all…` key covers the one after it. */
export const keys = {
  session: ['session'],
  signInMethods: ['ways-in'],
  codes: ['codes'],
  devices: ['devices'],
  push: ['push'],
  usage: ['usage'],

  allFolders: ['folder'],
  folder: ({ link, ns, path }: Place) => ['folder', link, ns, path],
  allDetails: ['details'],
  details: ({ link, ns, path }: Place) => ['details', link, ns, path],
  allTrash: ['trash'],
  trash: (ns: string | undefined) => ['trash', ns],
  text: ({ link, ns, path }: Place, version: number) => ['text', link, ns, path, version],
  search: (search: string, limit: number) => ['search', search, limit],
  conflicts: ['conflicts'],

  versions: ({ ns, path }: Place) => ['versions', ns, path],
  compared: ({ ns, path }: Place, older: number, newer: number) => ['compared', ns, path, older, newer],
  activity: ({ ns, path }: Place) => ['activity', ns, path],
  past: ({ ns, path }: Place, time: number) => ['past', ns, path, time],
  allSteps: ['past', 'steps'],
  steps: ({ ns, path }: Place, seq: number | undefined) => ['past', 'steps', ns, path, seq],

  shared: ['shared'],
  allAccess: ['access'],
  access: (ns: string | undefined) => ['access', ns],
  allReasons: (ns: string) => ['reasons', ns],
  reasons: (ns: string, who: string) => ['reasons', ns, who],
  links: ({ ns, path }: Place) => ['links', ns, path],
  link: (token: string | undefined) => ['link', token],
  linkLog: (id: string, downloads: number) => ['link-log', id, downloads],

  accounts: ['accounts'],
  groups: ['groups'],
  /** Invalidated along with `groups`. */
  groupNames: ['groups', 'names'],
  members: (group: string) => ['members', group],
  audit: ['audit'],
  cluster: ['cluster'],
  jobs: ['jobs'],
  maintenance: ['maintenance'],
} as const;
