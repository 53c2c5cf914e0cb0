/** The name of a numbered copy: `photo (2).jpg`, `notes (2).tar.gz`. */
export function copyName(name: string, number: number): string {
  const end = /(\.tar)?\.[^. ]+$/i.exec(name)?.index ?? 0;
  const split = end > 0 ? end : name.length;
  return `${name.slice(0, split)} (${number})${name.slice(split)}`;
}
