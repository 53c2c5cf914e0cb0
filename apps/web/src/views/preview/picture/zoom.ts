/** An image's transform: offset from the centre, and scale relative to the fitted size. */
export interface Zoom {
  scale: number;
  x: number;
  y: number;
}

interface Size {
  width: number;
  height: number;
}

export interface ZoomBounds {
  /** The image's fitted size. */
  picture: Size;
  viewport: Size;
  scaleMax: number;
}

export const FITTED: Zoom = { scale: 1, x: 0, y: 0 };

/** Zooms around a fixed point, measured from the centre of the viewport. */
export function zoomAt(
  zoom: Zoom,
  factor: number,
  point: { x: number; y: number },
  bounds: ZoomBounds,
): Zoom {
  const scale = Math.min(Math.max(zoom.scale * factor, 1), bounds.scaleMax);
  const ratio = scale / zoom.scale;
  const [x, y] = [point.x - (point.x - zoom.x) * ratio, point.y - (point.y - zoom.y) * ratio];
  return clampOffset({ scale, x, y }, bounds);
}

export function move(zoom: Zoom, x: number, y: number, bounds: ZoomBounds): Zoom {
  return clampOffset({ ...zoom, x: zoom.x + x, y: zoom.y + y }, bounds);
}

/** Clamps the offset so that the image covers as much of the viewport as possible. */
function clampOffset({ scale, x, y }: Zoom, { picture, viewport }: ZoomBounds): Zoom {
  const limit = (value: number, size: number, available: number) => {
    const most = Math.max(0, (size * scale - available) / 2);
    return Math.min(Math.max(value, -most), most);
  };
  return { scale, x: limit(x, picture.width, viewport.width), y: limit(y, picture.height, viewport.height) };
}
