import type { Device, Role } from '../../src/api/types';
import type { HandlerResult, HandlerRequest } from './handlers';
import type { Cluster, Person } from './cluster';
import { Refusal } from './refusal';
import { nextId } from './space';

/** Each user's signed-in devices. */
const devices = new WeakMap<Person, Device[]>();

/** The push endpoint that each person is subscribed with. */
export const pushEndpoints = new WeakMap<Person, unknown>();

export function devicesOf(person: Person): Device[] {
  const device = { kind: 'device' as const, created: 0, used: Date.now(), expires: null };
  const known = devices.get(person) ?? [
    { ...device, id: '1', name: 'Chrome on Linux', is_this: true },
    { ...device, id: '2', name: 'Safari on iPhone', is_this: false },
  ];
  devices.set(person, known);
  return known;
}

/** Handles requests about a user's keys, tokens and codes. */
export function answerAccount(
  cluster: Cluster,
  person: Person,
  { what, path, json }: HandlerRequest,
): HandlerResult {
  const done = { json: undefined };
  switch (what) {
    case 'GET /devices':
      return { json: { devices: devicesOf(person) } };
    case 'DELETE /devices':
      devices.set(
        person,
        devicesOf(person).filter(({ kind, is_this }) => is_this || kind !== 'device'),
      );
      return done;
    case 'GET /push':
      return { json: { server_key: 'server-key', endpoint: pushEndpoints.get(person) ?? null } };
    case 'PUT /push':
      pushEndpoints.set(person, json()['endpoint']);
      return done;
    case 'DELETE /push':
      pushEndpoints.delete(person);
      return done;
    case 'POST /profile':
      Object.assign(person, json());
      return done;
    case 'POST /keys': {
      const id = addDevice(person, 'key', json());
      const endpoint = cluster.address.replace(/:\d+$/, ':7480');
      return {
        json: { id, access_key: `CS${id}`, secret_key: 'kept-by-nobody-else', endpoint, region: 'us-east-1' },
      };
    }
    case 'POST /tokens':
      return { json: { id: addDevice(person, 'token', json()), token: 'token-of-a-script' } };
    case 'POST /codes/new': {
      const uri = `otpauth://totp/CloudSync:${person.login}?secret=JBSWY3DPEHPK3PXP&issuer=CloudSync`;
      return { json: { secret: 'JBSW Y3DP EHPK 3PXP', uri, sealed: 'c2VhbGVk' } };
    }
    case 'POST /codes':
      if (json()['code'] !== '123456')
        throw new Refusal('denied', 'wrong code: check the time on your device');
      Object.assign(person, { code: '123456', recovery: ['kite-4711-plum', 'oak-0815-reed'] });
      return { json: { codes: person.recovery } };
    case 'POST /codes/end':
      if (json()['code'] !== person.code)
        throw new Refusal('denied', 'wrong code: check the time on your device');
      Object.assign(person, { code: undefined, recovery: undefined });
      return done;
    default: {
      if (!what.startsWith('DELETE /devices/')) return undefined;
      const id = path.split('/').at(-1);
      devices.set(
        person,
        devicesOf(person).filter((device) => device.id !== id),
      );
      return done;
    }
  }
}

function addDevice(person: Person, kind: Device['kind'], params: Record<string, unknown>): string {
  const { name, valid_ms } = params as { name: string; role?: Role; valid_ms?: number };
  const [id, now] = [nextId(), Date.now()];
  const expires = valid_ms === undefined ? null : now + valid_ms;
  devicesOf(person).push({ id, name, kind, created: now, used: now, expires, is_this: false });
  return id;
}
