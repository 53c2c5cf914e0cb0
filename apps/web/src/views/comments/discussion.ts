import { useQuery } from '@tanstack/react-query';
import { createContext, useEffect, useState } from 'react';
import { fetchComments } from '../../api/comments';
import type { CommentPassage } from '../../api/schema';
import { keys } from '../../state/keys';

/** Comments have no live updates. */
const PERIOD = 4000;

export function useComments(file: string | undefined) {
  return useQuery({
    queryKey: keys.comments(file),
    queryFn: () => fetchComments(file ?? ''),
    enabled: file !== undefined,
    refetchInterval: PERIOD,
  });
}

/** What the open comments of a file are about: a thread, a passage that is getting one, or neither. */
export interface Topic {
  file: string;
  thread?: string;
  passage?: CommentPassage;
}

/** The thread that an address or a notice has asked for, until its file is shown. */
let wanted: Topic | undefined;

export function wantThread(file: string, thread: string) {
  wanted = { file, thread };
}

export function useDiscussion(file: string | undefined) {
  const [topic, setTopic] = useState(wanted);
  useEffect(() => {
    wanted = undefined;
  }, []);
  const { data } = useComments(file);
  return { file, comments: data, topic: topic?.file === file ? topic : undefined, setTopic };
}

/** Joins the comments beside a file to its editor. */
export const DiscussionContext = createContext<ReturnType<typeof useDiscussion> | undefined>(undefined);
