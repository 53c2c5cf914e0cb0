/** The name of a numbered copy: `photo (2).jpg`, `notes (2).tar.gz`. */
export function copyName(name: string, number: number): string {
  const end = /(\.tar)?\.[^. ]+$/i.exec(name)?.index ?? 0;
  const split = end > 0 ? end : name.length;
  return `${name.slice(0, split)} (${number})${name.slice(split)}`;
}

/** A name has at most 255 bytes, and the server may add a number to it. */
const SIGNED_SIZE_MAX = 245;

/** A name with its sender's in front, as far as that fits: `Carol Diaz - report.pdf`. */
export function signedName(sender: string, name: string): string {
  const letters = Array.from(
    sender.replace(/[\s/\\:*?"<>|\p{Cc}\p{Bidi_Control}]+/gu, ' ').replace(/^[ .]+/, ''),
  );
  for (; letters.length > 0; letters.pop()) {
    const signed = `${letters.join('').trim()} - ${name}`;
    if (new Blob([signed]).size <= SIGNED_SIZE_MAX) return signed;
  }
  return name;
}
