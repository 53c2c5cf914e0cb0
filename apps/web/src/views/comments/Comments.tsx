import { useQueryClient } from '@tanstack/react-query';
import { Check, Pencil, Reply, RotateCcw, Trash2 } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import { addComment, changeComment, clearMentions, removeComment } from '../../api/comments';
import type { CommentPassage, CommentThread, FileComment } from '../../api/schema';
import { quietly } from '../../state/act';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { confirm } from '../../state/questions';
import { formatFullTime, formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Composer } from './Composer';
import { useComments, type Topic } from './discussion';
import { mentionsIn, splitAtMentions } from './mentions';
import './comments.css';

interface Props {
  topic: Topic;
  onTopic?: (topic: Topic) => void;
}

/** A file's threads, and the field that starts one. */
export function Comments({ topic: { file, thread: current, passage }, onTopic }: Props) {
  const { data, error } = useComments(file);
  const { post } = useWrites(file);
  // A notice that stays does no harm.
  useEffect(() => quietly(clearMentions(file)), [file]);
  if (data === undefined) return error ? <ProblemLine error={error} /> : <Loading />;
  return (
    <div className="comments">
      {data.threads.length === 0 && <p className="soft">{t('No comments yet')}</p>}
      {data.threads.map((thread) => (
        <ThreadCard
          key={thread.id}
          file={file}
          thread={thread}
          canComment={data.can_comment}
          isCurrent={thread.id === current}
          onChoose={() => onTopic?.({ file, thread: thread.id })}
        />
      ))}
      {passage && <blockquote dir="auto">{passage.quote}</blockquote>}
      {data.can_comment && (
        <Composer
          key={passage?.start}
          file={file}
          slot="new"
          label={t('Write a comment. Type @ to mention someone.')}
          takesFocus={passage !== undefined}
          onSend={(text) => post(text, { passage }).then(() => onTopic?.({ file }))}
          onCancel={passage && (() => onTopic?.({ file }))}
        />
      )}
    </div>
  );
}

function useWrites(file: string) {
  const client = useQueryClient();
  const refresh = () => client.invalidateQueries({ queryKey: keys.comments(file) });
  const post = async (text: string, where: { thread?: string; passage?: CommentPassage }) => {
    const left = await addComment(file, { text, mentions: mentionsIn(text), ...where });
    if (left.length > 0)
      notify(t('Not notified: {names}. Share the file with them first.', { names: left.join(', ') }));
    await refresh();
  };
  return { post, refresh };
}

function ThreadCard(props: {
  file: string;
  thread: CommentThread;
  canComment: boolean;
  isCurrent: boolean;
  onChoose: () => void;
}) {
  const {
    file,
    thread: { id, passage, resolved, comments },
    canComment,
    isCurrent,
    onChoose,
  } = props;
  const { post, refresh } = useWrites(file);
  const card = useRef<HTMLElement>(null);
  const [isReplying, setReplying] = useState(false);
  useEffect(() => {
    if (isCurrent) card.current?.scrollIntoView({ block: 'nearest' });
  }, [isCurrent]);
  const toggle = () => changeComment(file, id, { is_resolved: !resolved }).then(refresh, notifyProblem);
  return (
    <article ref={card} className="thread" aria-current={isCurrent} data-resolved={resolved ? '' : undefined}>
      {passage?.quote === '' && <p className="soft">{t('About a passage from before you had access')}</p>}
      {passage?.quote && (
        <button type="button" className="thread-quote" dir="auto" onClick={onChoose}>
          {passage.quote}
        </button>
      )}
      {comments.map((comment) => (
        <CommentLine key={comment.id} file={file} comment={comment} />
      ))}
      {isReplying && (
        <Composer
          file={file}
          slot={`reply ${id}`}
          label={t('Reply')}
          takesFocus
          onSend={(text) => post(text, { thread: id }).then(() => setReplying(false))}
          onCancel={() => setReplying(false)}
        />
      )}
      <div className="thread-line">
        <span className="soft">{resolved && t('Resolved')}</span>
        {canComment && !isReplying && (
          <IconButton label={t('Reply')} onClick={() => setReplying(true)}>
            <Reply />
          </IconButton>
        )}
        {canComment && (
          <IconButton label={resolved ? t('Reopen') : t('Mark as resolved')} onClick={toggle}>
            {resolved ? <RotateCcw /> : <Check />}
          </IconButton>
        )}
      </div>
    </article>
  );
}

function CommentLine({ file, comment }: { file: string; comment: FileComment }) {
  const { id, author, text, created, edited, can_change, can_remove } = comment;
  const { refresh } = useWrites(file);
  const [isEditing, setEditing] = useState(false);
  const change = async (changed: string) => {
    await changeComment(file, id, { text: changed, mentions: mentionsIn(changed) }).then(refresh);
    setEditing(false);
  };
  const remove = async () => {
    const question = {
      title: t('Delete comment'),
      text: t('This cannot be undone. A thread goes with its first comment.'),
      submit: t('Delete'),
    };
    if (await confirm(question)) await removeComment(file, id).then(refresh, notifyProblem);
  };
  return (
    <div>
      <div className="thread-line">
        <span>
          <b>
            <Name>{author.name || author.login}</Name>
          </b>{' '}
          <time className="soft" title={formatFullTime(created)}>
            {formatTime(created)}
            {edited !== null && ` · ${t('edited')}`}
          </time>
        </span>
        {can_change && (
          <IconButton label={t('Edit comment')} onClick={() => setEditing(true)}>
            <Pencil />
          </IconButton>
        )}
        {can_remove && (
          <IconButton label={t('Delete comment')} onClick={remove}>
            <Trash2 />
          </IconButton>
        )}
      </div>
      {isEditing ? (
        <Composer
          file={file}
          slot={`edit ${id}`}
          label={t('Edit comment')}
          initial={text}
          takesFocus
          onSend={change}
          onCancel={() => setEditing(false)}
        />
      ) : (
        <CommentText comment={comment} />
      )}
    </div>
  );
}

/** Shows the people who were notified by their names. */
function CommentText({ comment: { text, mentions } }: { comment: FileComment }) {
  const runs = splitAtMentions(text).map((run, index) => {
    const person = mentions.find(({ login }) => login === run.login);
    if (person === undefined) return run.text;
    return (
      <bdi key={index} className="mention" title={person.login}>
        @{person.name || person.login}
      </bdi>
    );
  });
  return <p dir="auto">{runs}</p>;
}
