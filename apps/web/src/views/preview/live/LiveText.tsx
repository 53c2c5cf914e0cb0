import { useQueryClient } from '@tanstack/react-query';
import { BookOpen, MessageSquarePlus } from 'lucide-react';
import {
  use,
  useEffect,
  useEffectEvent,
  useImperativeHandle,
  useRef,
  useState,
  useSyncExternalStore,
  type ReactNode,
  type Ref,
} from 'react';
import type { Entry } from '../../../api/schema';
import type { Ending } from '../../../collab/closing';
import type { Generation } from '../../../collab/Generation';
import { LiveDocument, type LiveState } from '../../../collab/LiveDocument';
import { ownerOf } from '../../../collab/unsent';
import { PATIENCE_MS } from '../../../kept/copy';
import { nameOf, type Place } from '../../../places/place';
import { keys } from '../../../state/keys';
import { useObstacle } from '../../../state/locks';
import { SessionContext } from '../../../state/session';
import { Button, IconButton } from '../../../ui/Button';
import { Failed, Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import { DiscussionContext } from '../../comments/discussion';
import { ShownTextContext } from '../download';
import { ConflictNote } from '../text/ConflictNote';
import { MarkdownPane, type Headings } from '../text/MarkdownPane';
import { usePrinting } from '../text/usePrinting';
import { Tools } from '../Tools';
import { useKeys, useSaveKey } from '../useKeys';
import { LiveEditor } from './LiveEditor';
import { LostPassages } from './LostPassages';
import { Outline } from './Outline';
import { Presence, SaveState, Trouble } from './Status';
import { Toolbar } from './Toolbar';
import { usePlainText } from './usePlainText';
import '../text/code.css';
import '../text/edit.css';
import './live.css';

interface Props {
  place: Place;
  entry: Entry;
  isMarkdown: boolean;
  /** The user has asked to edit. */
  takesFocus: boolean;
  /** Set if there is another view to return to. */
  onDone: (() => void) | undefined;
  onEnd: (ending: Ending) => void;
  /** What to show until the server can be reached. */
  offlineCopy: ReactNode;
}

/** A file's live document. */
export default function LiveText(props: Props) {
  const { place, entry } = props;
  const client = useQueryClient();
  const owner = ownerOf(use(SessionContext)?.login, place.link);
  const [live] = useState(() => LiveDocument.of({ owner, link: place.link, id: entry.id, name: entry.name }));
  const state = useSyncExternalStore(live.subscribe, live.state);
  const { shown, error, ending } = state;
  useEffect(() => {
    live.enter();
    return () => live.leave();
  }, [live]);
  const end = useEffectEvent(props.onEnd);
  useEffect(() => {
    if (ending) end(ending);
  }, [ending]);
  useEffect(() => {
    if (error?.code === 'sign_in_needed') void client.invalidateQueries({ queryKey: keys.session });
  }, [client, error]);
  // There is nothing to save, and the browser would offer to save the page.
  useSaveKey(() => undefined);
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(setLate, PATIENCE_MS, true);
    return () => clearTimeout(timer);
  }, []);
  if (shown === undefined && (error?.isTransient || isLate) && props.offlineCopy) return props.offlineCopy;
  if (shown === undefined) return error?.isTransient ? <Failed error={error} /> : <Loading />;
  return <Pane {...props} state={state} shown={shown} />;
}

function Pane(props: Props & { state: LiveState; shown: Generation }) {
  const { place, isMarkdown, takesFocus, onDone, state, shown } = props;
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<LiveEditor>(undefined);
  const reading = useRef<Headings>(null);
  const [isReading, setReading] = useState(false);
  const [hasSelection, setHasSelection] = useState(false);
  const isReadOnly = !state.canEdit || state.isLocked;
  const { link, ns, path } = place;
  // A file that is shared by itself has no path.
  const name = nameOf(place) || props.entry.name;
  const lock = useObstacle({ id: props.entry.id, link }, !state.canEdit);
  const { file, comments, topic, setTopic } = use(DiscussionContext) ?? {};
  const comment = () => {
    if (file !== undefined && comments?.can_comment)
      setTopic?.({ file, passage: editor.current?.selectedPassage() });
  };
  const onComment = useEffectEvent(comment);
  const onChooseThread = useEffectEvent((thread: string) => {
    if (file !== undefined) setTopic?.({ file, thread });
  });
  useEffect(() => {
    if (host.current === null) return undefined;
    const opened = new LiveEditor(host.current, {
      onComment: () => onComment(),
      onSelect: setHasSelection,
      onChooseThread: (thread) => onChooseThread(thread),
    });
    editor.current = opened;
    return () => opened.close();
  }, []);
  useEffect(() => editor.current?.bind(shown), [shown]);
  useImperativeHandle(use(ShownTextContext), () => shown.replica.text, [shown]);
  useEffect(() => {
    editor.current?.configure({ place: { link, ns, path }, name, isMarkdown, isReadOnly });
  }, [link, ns, path, name, isMarkdown, isReadOnly]);
  useEffect(() => {
    if (takesFocus) editor.current?.focus();
  }, [takesFocus]);
  useEffect(() => {
    const marked = (comments?.threads ?? []).flatMap(({ id, passage, resolved }) =>
      passage && !resolved ? { thread: id, passage, isCurrent: id === topic?.thread } : [],
    );
    editor.current?.highlight(
      topic?.passage ? [...marked, { passage: topic.passage, isCurrent: true }] : marked,
    );
  }, [comments, topic, shown]);
  const isCommenting = topic?.passage !== undefined;
  useEffect(() => (isCommenting ? () => editor.current?.focus() : undefined), [isCommenting]);
  const current = comments?.threads.find(({ id }) => id === topic?.thread)?.passage;
  useEffect(() => {
    if (current) editor.current?.scrollTo(current);
  }, [current]);
  usePrinting(place, isMarkdown, () => shown.replica.text.toJSON());
  useKeys(isReadOnly || isReading ? {} : { e: () => editor.current?.focus() });
  return (
    <div className="edit">
      <Tools>
        <div className="live-status">
          <SaveState state={state} lock={lock} canComment={comments?.can_comment === true} />
          <Presence awareness={shown.awareness} />
        </div>
        {isMarkdown && (
          <Outline
            text={shown.replica.text}
            onChoose={(anchor) => (reading.current ?? editor.current)?.goToHeading(anchor)}
          />
        )}
        {isMarkdown && (
          <IconButton
            label={t('Reading view')}
            aria-pressed={isReading}
            onClick={() => setReading(!isReading)}
          >
            <BookOpen />
          </IconButton>
        )}
        {onDone && <Button onClick={onDone}>{t('Done')}</Button>}
      </Tools>
      {isMarkdown && state.canEdit && !isReading && <Toolbar editor={editor} />}
      <Trouble state={state} />
      {state.canEdit && <ConflictNote place={place} entry={props.entry} />}
      {topic && comments && <LostPassages replica={shown.replica} threads={comments.threads} />}
      <div ref={host} className="code" data-moves hidden={isReading} />
      {comments?.can_comment && hasSelection && !isReading && !isCommenting && (
        <Button
          className="comment-selection"
          onMouseDown={(event) => event.preventDefault()}
          onClick={comment}
        >
          <MessageSquarePlus aria-hidden />
          {t('Comment on the selection')}
        </Button>
      )}
      {isReading && <Reading ref={reading} place={place} shown={shown} />}
    </div>
  );
}

function Reading({
  place,
  shown: { replica },
  ref,
}: {
  place: Place;
  shown: Generation;
  ref: Ref<Headings>;
}) {
  return <MarkdownPane ref={ref} place={place} text={usePlainText(replica.text)} />;
}
