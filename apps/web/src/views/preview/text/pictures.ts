/** Pictures that are part of a Markdown text, as `data:` addresses, and so go wherever the file goes. */
import { toBase64 } from 'lib0/buffer';

/** Captures each one's description and address. */
export const EMBEDDED_PICTURES = /!\[([^[\]\n]*)\]\((data:image\/[\w+.-]+;base64,[\w+/=]+)\)/g;

/** A larger picture is redrawn. */
const UNCHANGED_SIZE_MAX = 300_000;
/** In pixels: twice the width of a note. */
const WIDTH_MAX = 1600;
/** The types that every browser shows. */
const SHOWN_TYPES = /^image\/(png|jpeg|gif|webp|avif|svg\+xml)$/;

/** A picture as an address; `undefined` if it would have to be redrawn, and cannot be. */
export async function embeddedAddressOf(picture: Blob): Promise<string | undefined> {
  const isFit = picture.size <= UNCHANGED_SIZE_MAX && SHOWN_TYPES.test(picture.type);
  // Redrawing would stop an animation.
  if (!isFit && picture.type === 'image/gif') return undefined;
  const fitted = isFit ? picture : await redraw(picture).catch(() => undefined);
  return fitted && addressOf(fitted);
}

async function redraw(picture: Blob): Promise<Blob> {
  const bitmap = await createImageBitmap(picture);
  const scale = Math.min(1, WIDTH_MAX / bitmap.width);
  const canvas = new OffscreenCanvas(Math.round(bitmap.width * scale), Math.ceil(bitmap.height * scale));
  const context = canvas.getContext('2d');
  if (context === null) throw new Error('no canvas');
  // JPEG has no transparency, and is the only compact format that every browser writes.
  Object.assign(context, { fillStyle: 'white', imageSmoothingQuality: 'high' });
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
  bitmap.close();
  return canvas.convertToBlob({ type: 'image/jpeg', quality: 0.85 });
}

async function addressOf(picture: Blob): Promise<string> {
  return `data:${picture.type};base64,${toBase64(new Uint8Array(await picture.arrayBuffer()))}`;
}
