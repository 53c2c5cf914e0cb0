/** A sign-in code as the device shows it, however it was typed: `BCDF-GHJK-LMNP`. */
export function formatCode(typed: string): string {
  const letters = typed.toUpperCase().replace(/[^A-Z0-9]/g, '');
  return letters.match(/.{1,4}/g)?.join('-') ?? '';
}
