/** Downloads text as a file. */
export function saveText(name: string, type: string, text: string) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  // Browsers read the URL asynchronously, after the click.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
