import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { fetchSite } from '../api/site';

export const SITE_KEY = 'site';

/** The organisation's name and logo. The name is empty while it loads, so that no other flashes up. */
export function useSite() {
  const { data, isFetched } = useQuery({ queryKey: [SITE_KEY], queryFn: fetchSite, staleTime: Infinity });
  return data ?? { name: isFetched ? 'CloudSync' : '', has_logo: false, can_send_mail: false, history: '' };
}

/** Names the tab while the calling view is shown. */
export function useTitle(text: string) {
  const { name } = useSite();
  useEffect(() => {
    const before = document.title;
    document.title = [text, name].filter(Boolean).join(' – ');
    return () => {
      document.title = before;
    };
  }, [text, name]);
}
