import { useQuery } from '@tanstack/react-query';
import { fetchGroups } from '../../api/administration';
import { keys } from '../../state/keys';
import { GROUP } from './Avatar';

export function useGroups(enabled = true) {
  return useQuery({ queryKey: keys.groupChoices, queryFn: fetchGroups, enabled, staleTime: 60_000 });
}

/** Turns `design` or `group/design` into what people call that group. Guests see its permanent name. */
export function useGroupLabels(enabled = true): (group: string) => string {
  const { data } = useGroups(enabled);
  return (group) => {
    const name = group.replace(GROUP, '');
    return data?.find((each) => each.name === name)?.label ?? name;
  };
}
