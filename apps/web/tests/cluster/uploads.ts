import { blake3 } from '@noble/hashes/blake3.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { ServerResponse } from 'node:http';
import type { Cluster } from './cluster';
import type { ApiRequest, Guest } from './handlers';
import { Refusal } from './refusal';
import { nextId, type Space } from './space';

/** A multipart or resumable upload. */
export interface Upload {
  space: Space;
  names: readonly string[];
  length: number;
  bytes: Buffer;
  isNew: boolean;
  modified: number;
  mediaType: string;
}

const PIECE_SIZE = 1024 * 1024;

const split = (path: string) => path.split('/').filter((name) => name !== '');

/** Stores the file unless it conflicts with an existing entry. */
function store(upload: Omit<Upload, 'length'>, login: string): number {
  const { space, names, bytes, isNew, modified, mediaType } = upload;
  if (isNew && space.find(names).node !== undefined) throw new Refusal('exists', 'the name is taken');
  return space.write(names, bytes, login, modified, mediaType).versions[0]?.version ?? 0;
}

/** Handles batch and partial uploads. Returns false for other requests. */
export function answerUploads(
  cluster: Cluster,
  { login, tree, basePath }: Guest,
  { request, path, query, body }: ApiRequest,
  what: string,
  response: ServerResponse,
): boolean {
  const reply = (status: number, headers: Record<string, string | number>, json?: unknown) => {
    response.writeHead(status, { 'Content-Type': 'application/json', ...headers });
    response.end(json === undefined ? undefined : JSON.stringify(json));
    return true;
  };
  switch (what) {
    case 'POST /content/batch': {
      const end = body.indexOf('\n');
      const payload = JSON.parse(body.toString('utf8', 0, end)) as {
        ns?: string;
        files: { path: string; size: number; modified: number; type: string; replace: boolean }[];
      };
      const space = tree(payload.ns);
      let start = end + 1;
      const results = payload.files.map(({ path, size, modified, type: mediaType, replace }) => {
        const bytes = body.subarray(start, (start += size));
        const names = [...basePath, ...split(path)];
        try {
          cluster.check(`PUT /content ${path}`);
          // An existing file with the same content counts as stored.
          const [existing] = space.find(names).node?.versions ?? [];
          if (existing?.bytes.equals(bytes)) return { ok: true, version: existing.version };
          const file = { space, names, bytes, isNew: !replace, modified, mediaType };
          return { ok: true, version: store(file, login) };
        } catch (error) {
          if (!(error instanceof Refusal)) throw error;
          return { ok: false, problem: error.document };
        }
      });
      cluster.changed(space);
      return reply(200, {}, { results });
    }
    case 'GET /content/pieces': {
      const [newest] = tree(query.get('ns')).mustFind([
        ...basePath,
        ...split(query.get('path') ?? ''),
      ]).versions;
      if (newest === undefined) throw new Refusal('not_found', 'it is a folder');
      const pieces = Array.from({ length: Math.ceil(newest.size / PIECE_SIZE) }, (_, index) => {
        const bytes = newest.bytes.subarray(index * PIECE_SIZE, (index + 1) * PIECE_SIZE);
        return { hash: bytesToHex(blake3(bytes)), size: bytes.length };
      });
      return reply(200, {}, { version: newest.version, size: newest.size, start: 0, pieces });
    }
    case 'POST /uploads': {
      const fields = metadata(request.headers['upload-metadata']);
      const upload: Upload = {
        space: tree(fields['ns']),
        names: [...basePath, ...split(fields['path'] ?? '')],
        length: Number(request.headers['upload-length']),
        bytes: Buffer.alloc(0),
        isNew: fields['replace'] === 'false',
        modified: Number(fields['modified']),
        mediaType: fields['filetype'] ?? '',
      };
      if (upload.isNew && upload.space.find(upload.names).node !== undefined)
        throw new Refusal('exists', 'the name is taken');
      const id = nextId();
      cluster.uploads.set(id, upload);
      return reply(201, { Location: `/api/v1${path}/${id}`, 'Upload-Offset': 0 });
    }
  }
  const [, verb = '', id = '', isCopy] = /^(\w+) \/uploads\/(\d+)(\/copy)?$/.exec(what) ?? [];
  if (id === '') return false;
  const upload = cluster.uploads.get(id);
  if (upload === undefined) throw new Refusal('not_found', 'there is no such upload');
  if (verb === 'DELETE') {
    cluster.uploads.delete(id);
    return reply(204, {});
  }
  if (verb === 'HEAD') return reply(200, { 'Upload-Offset': upload.bytes.length });

  let [offset, bytes] = [Number(request.headers['upload-offset']), body];
  if (isCopy !== undefined) {
    const payload = JSON.parse(body.toString()) as Record<'offset' | 'version' | 'start' | 'end', number>;
    const { versions } = upload.space.mustFind(upload.names);
    const old = versions.find(({ version }) => version === payload.version);
    if (old === undefined) throw new Refusal('not_found', 'there is no such version');
    [offset, bytes] = [payload.offset, old.bytes.subarray(payload.start, payload.end)];
  }
  if (offset !== upload.bytes.length) throw new Refusal('conflict', `resume at ${upload.bytes.length}`);
  upload.bytes = Buffer.concat([upload.bytes, bytes]);
  if (upload.bytes.length === upload.length) {
    store(upload, login);
    cluster.changed(upload.space);
  }
  return isCopy === undefined
    ? reply(204, { 'Upload-Offset': upload.bytes.length })
    : reply(200, {}, { offset: upload.bytes.length });
}

function metadata(text: string | string[] | undefined): Record<string, string> {
  const pairs = String(text ?? '').split(',');
  return Object.fromEntries(
    pairs.map((pair) => {
      const [name = '', value = ''] = pair.split(' ');
      return [name, Buffer.from(value, 'base64').toString()];
    }),
  );
}
