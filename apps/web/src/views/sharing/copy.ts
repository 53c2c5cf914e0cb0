/** Copies text and returns true on success. Plain HTTP pages only have the legacy clipboard API. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const field = document.querySelector<HTMLInputElement>('input[readonly]');
    field?.select();
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- plain HTTP has no other clipboard API
    return field?.value === text && document.execCommand('copy');
  }
}
