/** The desktop system that a browser runs on; `undefined` for a phone or an unknown one. */
export function systemOf(userAgent: string): 'windows' | 'macos' | 'linux' | undefined {
  if (/Android|iPhone|iPad|CrOS/.test(userAgent)) return undefined;
  if (userAgent.includes('Windows')) return 'windows';
  if (userAgent.includes('Macintosh')) return 'macos';
  return userAgent.includes('Linux') ? 'linux' : undefined;
}
