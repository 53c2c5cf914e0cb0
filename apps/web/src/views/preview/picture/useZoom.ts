import { useEffect, useEffectEvent, useRef, useState, type MouseEvent, type PointerEvent } from 'react';
import { FITTED, move, zoomAt, type ZoomBounds } from './zoom';

const STEP = 1.5;

interface Point {
  x: number;
  y: number;
}

/** Zoom and pan for an image: by wheel, touch, mouse or fixed steps. */
export function useZoom() {
  const viewport = useRef<HTMLDivElement>(null);
  const picture = useRef<HTMLImageElement>(null);
  const pointers = useRef(new Map<number, Point>());
  const [zoom, setZoom] = useState(FITTED);
  const [isDragging, setDragging] = useState(false);

  const boundsOf = (): ZoomBounds => {
    const [box, image] = [viewport.current, picture.current];
    const size = { width: image?.offsetWidth ?? 0, height: image?.offsetHeight ?? 0 };
    // Allow up to two screen pixels per image pixel.
    const scaleMax = Math.max(8, (2 * (image?.naturalWidth ?? 0)) / (size.width || 1));
    const viewportSize = { width: box?.clientWidth ?? 0, height: box?.clientHeight ?? 0 };
    return { picture: size, viewport: viewportSize, scaleMax };
  };
  const pointOf = ({ clientX, clientY }: { clientX: number; clientY: number }): Point => {
    const box = viewport.current?.getBoundingClientRect() ?? new DOMRect();
    return { x: clientX - box.left - box.width / 2, y: clientY - box.top - box.height / 2 };
  };
  const zoomBy = (factor: number, point: Point = { x: 0, y: 0 }) => {
    const bounds = boundsOf();
    setZoom((before) => zoomAt(before, factor, point, bounds));
  };

  const onWheel = useEffectEvent((event: WheelEvent) => {
    event.preventDefault();
    // A trackpad pinch reports small deltas.
    const speed = event.ctrlKey ? 0.01 : 0.002;
    zoomBy(Math.exp(-event.deltaY * speed), pointOf(event));
  });
  useEffect(() => {
    const box = viewport.current;
    box?.addEventListener('wheel', onWheel, { passive: false });
    return () => box?.removeEventListener('wheel', onWheel);
  }, []);

  const release = ({ pointerId }: PointerEvent) => {
    pointers.current.delete(pointerId);
    setDragging(pointers.current.size > 0);
  };
  return {
    viewport,
    picture,
    zoom,
    isDragging,
    enlarge: () => zoomBy(STEP),
    reduce: () => zoomBy(1 / STEP),
    fit: () => setZoom(FITTED),
    handlers: {
      onDoubleClick: (event: MouseEvent) => {
        const { scaleMax } = boundsOf();
        if (zoom.scale > 1) setZoom(FITTED);
        else zoomBy(Math.max(2.5, scaleMax / 4), pointOf(event));
      },
      onPointerDown: (event: PointerEvent) => {
        event.currentTarget.setPointerCapture(event.pointerId);
        pointers.current.set(event.pointerId, pointOf(event));
        setDragging(true);
      },
      onPointerMove: (event: PointerEvent) => {
        if (!pointers.current.has(event.pointerId)) return;
        const before = gestureOf(pointers.current);
        pointers.current.set(event.pointerId, pointOf(event));
        const after = gestureOf(pointers.current);
        const bounds = boundsOf();
        setZoom((known) => {
          const moved = move(known, after.x - before.x, after.y - before.y, bounds);
          return zoomAt(moved, after.spread / before.spread, after, bounds);
        });
      },
      onPointerUp: release,
      onPointerCancel: release,
    },
  };
}

/** The centre and spread of the touch points. */
function gestureOf(pointers: ReadonlyMap<number, Point>): Point & { spread: number } {
  const [one = { x: 0, y: 0 }, other = one] = [...pointers.values()];
  const spread = Math.hypot(one.x - other.x, one.y - other.y) || 1;
  return { x: (one.x + other.x) / 2, y: (one.y + other.y) / 2, spread };
}
