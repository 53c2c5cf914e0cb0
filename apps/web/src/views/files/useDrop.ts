import { useState, type DragEvent, type HTMLAttributes } from 'react';
import type { Entry } from '../../api/schema';
import { childOf, isSame, isWithin, type Place } from '../../places/place';

interface Dragged {
  folder: Place;
  entries: readonly Entry[];
}

/** The entries being dragged. Browsers hide drag data until the drop. */
let dragged: Dragged | undefined;

interface DropOptions {
  canAdd: boolean;
  /** Handles files dropped from outside the page. */
  onFiles: (folder: Place, data: DataTransfer) => void;
  /** Handles entries dragged from a list. */
  onEntries: (from: Place, entries: readonly Entry[], to: Place) => void;
}

type DropProps = HTMLAttributes<HTMLElement> & { 'data-drop'?: true | undefined };

/** Makes elements drop targets. */
export function useDrop({ canAdd, onFiles, onEntries }: DropOptions) {
  const [over, setOver] = useState<Place>();
  const accepts = (event: DragEvent, target: Place): boolean => {
    if (dragged !== undefined) return canMove(dragged, target);
    return canAdd && event.dataTransfer.types.includes('Files');
  };
  const offer = (event: DragEvent, target: Place) => {
    if (!accepts(event, target)) return;
    event.preventDefault();
    event.stopPropagation();
    event.dataTransfer.dropEffect = dragged === undefined ? 'copy' : 'move';
    if (over === undefined || !isSame(over, target)) setOver(target);
  };
  return (target: Place): DropProps => ({
    'data-drop': (over !== undefined && isSame(over, target)) || undefined,
    // If another element has just come under the pointer, `dragenter` is the last event before the drop.
    onDragEnter: (event) => offer(event, target),
    onDragOver: (event) => offer(event, target),
    onDragLeave: (event) => {
      if (!event.currentTarget.contains(event.relatedTarget as Node | null)) setOver(undefined);
    },
    onDrop: (event) => {
      setOver(undefined);
      if (!accepts(event, target)) return;
      event.preventDefault();
      event.stopPropagation();
      if (dragged === undefined) onFiles(target, event.dataTransfer);
      else onEntries(dragged.folder, dragged.entries, target);
    },
  });
}

/** Makes a row draggable, together with the selection. */
export function dragProps(folder: Place, entriesOf: () => readonly Entry[]): HTMLAttributes<HTMLElement> {
  return {
    draggable: true,
    onDragStart: (event) => {
      dragged = { folder, entries: entriesOf() };
      event.dataTransfer.effectAllowed = 'move';
      event.dataTransfer.setData('text/plain', dragged.entries.map(({ name }) => name).join('\n'));
    },
    onDragEnd: () => {
      dragged = undefined;
    },
  };
}

/** Forbids moving to the current folder, or a folder into itself. */
export function canMove({ folder, entries }: Dragged, target: Place): boolean {
  const isSameTree = folder.ns === target.ns && folder.link === target.link;
  return (
    isSameTree &&
    !isSame(folder, target) &&
    !entries.some(({ name }) => isWithin(target, childOf(folder, name)))
  );
}
