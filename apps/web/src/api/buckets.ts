import { API, callApi, withQuery } from './request';
import type { BucketLine, ObjectLines } from './schema';

export function fetchBuckets(): Promise<BucketLine[]> {
  return callApi('get', '/buckets');
}

export function fetchObjects(
  bucket: string,
  prefix: string,
  after: string | undefined,
): Promise<ObjectLines> {
  return callApi('get', '/objects', { params: { query: { bucket, prefix, after } } });
}

export function objectUrl(bucket: string, key: string): string {
  return withQuery(`${API}/object`, { bucket, key });
}
