/** The headers that start a resumable upload (tus 1.0.0). The service worker uses them too. */

export const TUS_VERSION = { 'Tus-Resumable': '1.0.0' };

export function startHeaders(
  file: File,
  { ns, path }: { ns?: string | undefined; path: string },
  { isNew, etag }: { isNew: boolean; etag?: string | undefined },
): Record<string, string> {
  const metadata = {
    path,
    ns,
    modified: String(file.lastModified),
    filetype: file.type,
    replace: String(!isNew),
  };
  const base64 = (text: string) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
  const pairs = Object.entries(metadata).flatMap(([name, text]) => (text ? `${name} ${base64(text)}` : []));
  return {
    ...TUS_VERSION,
    ...(etag !== undefined && { 'If-Match': `"${etag}"` }),
    'Upload-Length': String(file.size),
    'Upload-Metadata': pairs.join(','),
  };
}
