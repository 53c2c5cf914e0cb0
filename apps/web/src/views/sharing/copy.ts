/** Copies text and returns true on success. Plain HTTP pages only have the legacy clipboard API. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const focused = document.activeElement;
    const field = Object.assign(document.createElement('textarea'), { className: 'unseen', value: text });
    // Everything outside the topmost dialog is inert.
    ([...document.querySelectorAll('dialog:modal')].at(-1) ?? document.body).append(field);
    field.select();
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- plain HTTP has no other clipboard API
    const isCopied = document.execCommand('copy');
    field.remove();
    if (focused instanceof HTMLElement) focused.focus();
    return isCopied;
  }
}
