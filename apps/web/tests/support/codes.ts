import { createHmac } from 'node:crypto';
import type { Authenticator } from '../../src/api/schema';
import type { Api } from './api';

const BASE32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
const STEP_MS = 30_000;

/** An authenticator app (RFC 6238). The server takes a code once, so each call returns a later one. */
export function authenticator(secret: string): () => string {
  const letters = secret.match(/[A-Z2-7]/g) ?? [];
  const bits = letters.map((letter) => BASE32.indexOf(letter).toString(2).padStart(5, '0')).join('');
  const key = Buffer.from((bits.match(/.{8}/g) ?? []).map((byte) => parseInt(byte, 2)));
  let step = 0;
  return () => {
    step = Math.max(step + 1, Math.floor(Date.now() / STEP_MS));
    const counter = Buffer.alloc(8);
    counter.writeBigUInt64BE(BigInt(step));
    const hash = createHmac('sha1', key).update(counter).digest();
    const number = hash.readUInt32BE(hash.readUInt8(19) & 0xf) & 0x7fffffff;
    return String(number % 1e6).padStart(6, '0');
  };
}

/** Turns on two-factor authentication, and returns the recovery codes. */
export async function turnOnCodes(api: Api): Promise<string[]> {
  const { secret, sealed } = await api.post<Authenticator>('/codes/new');
  return (await api.post<{ codes: string[] }>('/codes', { code: authenticator(secret)(), sealed })).codes;
}
