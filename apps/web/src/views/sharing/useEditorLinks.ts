import { useQuery } from '@tanstack/react-query';
import { fetchEditorLinks } from '../../api/sharing';
import type { Place } from '../../places/place';
import type { Rights } from '../../places/rights';
import { keys } from '../../state/keys';

/** Whether the editors of the team folder around a place may have view links. */
export function useEditorLinks(place: Place, enabled = true) {
  return useQuery({ queryKey: keys.editorLinks(place), queryFn: () => fetchEditorLinks(place), enabled })
    .data;
}

/** Whether the user may share what is in a folder, if only by a view link. */
export function useMayLink(folder: Place, { canChange, canShare }: Rights): boolean {
  const editors = useEditorLinks(folder, canChange && !canShare && folder.link === undefined);
  return canShare || editors?.may_link === true;
}
