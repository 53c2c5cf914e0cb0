import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { findPeople } from '../../api/people';
import { keys } from '../../state/keys';
import { exactRecipient, rankRecipients, takeList, type Picking, type Recipient } from './recipients';
import { useGroups } from './useGroups';

const SUGGESTION_COUNT_MAX = 6;
/** Anything longer is a list, not a name. */
const TEXT_LENGTH_MAX = 100;

interface Suggestions {
  found: Recipient[];
  /** They belong to an earlier text, and stay only so that the list does not flicker. */
  isOutdated: boolean;
  /** The text neither matches anyone nor spells out a recipient. */
  isUnknown: boolean;
  error: unknown;
}

/** The people and groups that match the typed text and are not chosen yet. */
export function useSuggestions({ chosen, text }: Picking, hasGroups: boolean): Suggestions {
  const typed = exactRecipient(text) ?? text.trim();
  const isWanted = typed !== '' && typed.length <= TEXT_LENGTH_MAX;
  const people = useQuery({
    queryKey: keys.foundPeople(typed),
    queryFn: ({ signal }) => (isWanted ? findPeople(typed, signal) : []),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  const groups = useGroups(hasGroups && isWanted);
  const all = isWanted ? rankRecipients(people.data ?? [], (hasGroups && groups.data) || [], typed) : [];
  const taken = new Set(chosen.map(({ who }) => who));
  const isOutdated = people.isPlaceholderData || people.isPending || groups.isLoading;
  const isExact = takeList({ chosen: [], text }).chosen.length > 0;
  return {
    found: all.filter(({ who }) => !taken.has(who)).slice(0, SUGGESTION_COUNT_MAX),
    isOutdated,
    isUnknown: typed !== '' && !isOutdated && all.length === 0 && !isExact,
    error: people.error,
  };
}
