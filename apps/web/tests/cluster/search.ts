import type { ServerResponse } from 'node:http';
import type { FileMatch, Matches } from '../../src/api/types';
import type { HandlerResult, HandlerRequest } from './handlers';
import type { Cluster, Person } from './cluster';
import { Refusal } from './refusal';
import { png } from './samples';
import { describe, type Node } from './space';

/** Finds one word in names and plain text. Of the filters, only the folder is applied. */
export function answerSearch(
  cluster: Cluster,
  person: Person,
  { what, query, tree }: HandlerRequest,
): HandlerResult {
  if (what !== 'GET /search') return undefined;
  const word = (query.get('q') ?? '').toLowerCase();
  const hits: FileMatch[] = [];
  const walk = (folder: Node, path: string, where: Pick<FileMatch, 'ns' | 'owner'>) => {
    for (const [name, node] of folder.children) {
      const snippet = word === '' ? [] : snippetOf(node, word);
      if (name.toLowerCase().includes(word) || snippet.length > 0)
        hits.push({ ...where, path: `${path}/${name}`, entry: describe(name, node), snippet });
      walk(node.space?.root ?? node, `${path}/${name}`, where);
    }
  };
  const [ns, path] = [query.get('ns'), query.get('path')];
  const names = (path ?? '').split('/').filter((name) => name !== '');
  const start = tree(ns);
  walk(start.mustFind(names), ['', ...names].join('/'), { owner: start.owner, ...(ns !== null && { ns }) });
  for (const space of path === null ? cluster.spaces.values() : [])
    if (space.grants.has(person.login)) walk(space.root, '', { ns: space.id, owner: space.owner });
  const limit = Number(query.get('limit'));
  const json: Matches = { hits: hits.slice(0, limit), more: hits.length > limit, indexing: cluster.indexing };
  return { json };
}

function snippetOf(node: Node, word: string): FileMatch['snippet'] {
  const text = node.media_type.startsWith('text/') ? (node.versions[0]?.bytes.toString() ?? '') : '';
  const start = text.toLowerCase().indexOf(word);
  if (start < 0) return [];
  const end = start + word.length;
  return [
    { text: text.slice(Math.max(0, start - 60), start), is_match: false },
    { text: text.slice(start, end), is_match: true },
    { text: text.slice(end, end + 90), is_match: false },
  ];
}

/** A PNG is its own thumbnail, and a HEIC gets a sunset of the requested width. Other files have none. */
export function serveThumbnail(node: Node, size: number, response: ServerResponse) {
  const bytes = node.media_type === 'image/heic' ? png(size, size / 2) : node.versions[0]?.bytes;
  if (bytes?.subarray(1, 4).toString() !== 'PNG') throw new Refusal('not_found', 'the file has no thumbnail');
  response.writeHead(200, { 'Content-Type': 'image/png' });
  response.end(bytes);
}
