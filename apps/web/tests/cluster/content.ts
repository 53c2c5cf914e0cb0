import type { ServerResponse } from 'node:http';
import type { ApiRequest } from './handlers';
import { Refusal } from './refusal';
import { describe, type Node, type Space } from './space';

/** Serves a file or the requested range. */
export function serveContent(
  node: Node,
  name: string,
  { request, query }: Pick<ApiRequest, 'request' | 'query'>,
  response: ServerResponse,
) {
  const wanted = query.get('version');
  const version = node.versions.find((each) => wanted === null || each.version === Number(wanted));
  if (version === undefined) throw new Refusal('not_found', 'there is no such version');
  const { bytes } = version;
  const isDownload = query.has('download');
  const shown = isDownload ? undefined : shownAs(node.media_type);
  const headers = {
    'Content-Type': shown ?? 'application/octet-stream',
    'Content-Disposition': `${shown === undefined ? 'attachment' : 'inline'}; filename*=UTF-8''${encodeURIComponent(name)}`,
    'X-Content-Type-Options': 'nosniff',
    'Accept-Ranges': 'bytes',
    'Cache-Control': 'private, no-cache',
  };
  const [, first, last] = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? '') ?? [];
  if (first === undefined) {
    response.writeHead(200, { ...headers, 'Content-Length': bytes.length });
    response.end(bytes);
    return;
  }
  const part = bytes.subarray(Number(first), last ? Number(last) + 1 : bytes.length);
  const range = `bytes ${first}-${Number(first) + part.length - 1}/${bytes.length}`;
  response.writeHead(206, { ...headers, 'Content-Length': part.length, 'Content-Range': range });
  response.end(part);
}

/** SVG and other active content is download-only; other text is served as plain text. */
function shownAs(mediaType: string): string | undefined {
  if (mediaType === 'image/svg+xml') return undefined;
  if (/^(image|video|audio)\/|^application\/pdf/.test(mediaType)) return mediaType;
  return /^text\/|json/.test(mediaType) || mediaType === '' ? 'text/plain; charset=utf-8' : undefined;
}

/** Stores a file if the request's preconditions hold. */
export function storeContent(
  space: Space,
  names: readonly string[],
  login: string,
  { request, query, body }: Pick<ApiRequest, 'request' | 'query' | 'body'>,
): Node {
  const { node } = space.find(names);
  const { 'if-match': match, 'if-none-match': noneMatch, 'content-type': type = '' } = request.headers;
  if (node !== undefined && noneMatch === '*') throw new Refusal('exists', 'the name is taken');
  if (match !== undefined && (node === undefined || match !== `"${describe('', node).etag}"`))
    throw new Refusal('changed', `/${names.join('/')} has changed: reload it`);
  const declaredType = type === 'application/octet-stream' ? '' : type;
  return space.write(names, body, login, Number(query.get('modified')), declaredType);
}
