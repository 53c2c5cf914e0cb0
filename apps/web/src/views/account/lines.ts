import type { NewKey } from '../../api/schema';

type KeyWithEndpoint = NewKey & { endpoint: string };

const signIn = ({ access_key, secret_key, region }: KeyWithEndpoint) => [
  `export AWS_ACCESS_KEY_ID=${access_key}`,
  `export AWS_SECRET_ACCESS_KEY=${secret_key}`,
  `export AWS_DEFAULT_REGION=${region}`,
];

/** Shell commands that configure each client with an access key. */
export const PROGRAMS = {
  aws: (key: KeyWithEndpoint) => [...signIn(key), `export AWS_ENDPOINT_URL=${key.endpoint}`, 'aws s3 ls'],
  rclone: ({ access_key, secret_key, region, endpoint }: KeyWithEndpoint) => [
    'rclone config create cloudsync s3 provider=Other \\',
    `  access_key_id=${access_key} \\`,
    `  secret_access_key=${secret_key} \\`,
    `  region=${region} endpoint=${endpoint}`,
    'rclone lsd cloudsync:',
  ],
  restic: (key: KeyWithEndpoint) => [
    ...signIn(key),
    `export RESTIC_REPOSITORY=s3:${key.endpoint}/backup`,
    'restic init',
    'restic backup ~/Documents',
  ],
};
export type Program = keyof typeof PROGRAMS;

/** An example request with a token. */
export function curlLines(token: string, origin: string): string[] {
  return [`curl -H 'Authorization: Bearer ${token}' \\`, `  '${origin}/api/v1/entries?path=/'`];
}
