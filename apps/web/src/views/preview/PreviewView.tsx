import { FileX, MessageSquare } from 'lucide-react';
import { useRef, useState, type ReactNode } from 'react';
import { Problem } from '../../api/problem';
import type { Opened, Role } from '../../api/schema';
import type { View } from '../../places/address';
import { nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo, replaceView } from '../../places/router';
import { useDetails } from '../../state/folder';
import { useTitle } from '../../state/site';
import { IconButton } from '../../ui/Button';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Comments } from '../comments/Comments';
import { DiscussionContext, useDiscussion } from '../comments/discussion';
import { senderOf } from '../link/LinkNotes';
import { downloadShown, ShownTextContext } from './download';
import { Frame } from './Frame';
import { LeaveGuardContext, type LeaveGuard } from './leaving';
import { viewerOf } from './kind';
import { PreviewActions } from './PreviewActions';
import { PreviewBar } from './PreviewBar';
import { Viewer } from './Viewer';
import { LostText } from './text/LostText';
import { ToolsSlot } from './Tools';
import { useFollowedFile } from './useFollowedFile';
import { useKeys } from './useKeys';
import {
  useListedSiblings,
  usePreloadPicture,
  useSiblings,
  type Sibling,
  type Siblings,
} from './useSiblings';
import { useSwipe } from './useSwipe';

interface Props {
  place: Place;
  role?: Role;
  /** Defaults to the other files in the folder. */
  siblings?: Siblings;
  /** The list that it was opened from, unless that is its folder. */
  list?: View | undefined;
  /** Set for a file that is shared with the user by itself. Its place has no name and no folder. */
  share?: Opened;
}

/** A file preview, overlaid on the list that it was opened from. */
export default function PreviewView({ siblings, list, ...props }: Props) {
  if (list) return <ListPreview {...props} list={list} />;
  return siblings ? <Preview {...props} siblings={siblings} /> : <FolderPreview {...props} />;
}

function ListPreview({ list, ...props }: Props & { list: View }) {
  return <Preview {...props} siblings={useListedSiblings(props.place, list)} />;
}

function FolderPreview(props: Props) {
  return <Preview {...props} siblings={useSiblings(props.place)} />;
}

function Preview({ place, role, siblings, share }: Props & { siblings: Siblings }) {
  usePreloadPicture(siblings.next);
  usePreloadPicture(siblings.previous);
  const details = useDetails(place);
  const [slot, setSlot] = useState<HTMLElement | null>(null);
  const [guard, setGuard] = useState<LeaveGuard>();
  const shownText = useRef<{ toJSON(): string }>(undefined);
  const error = guard ? undefined : details.error;
  const isMissing = error instanceof Problem && error.code === 'not_found';
  const { entry, key, isFollowing } = useFollowedFile(place, siblings.entry ?? details.data, isMissing);
  const viewer = entry && viewerOf(entry);
  const rights = rightsOf(role ?? details.data?.role ?? 'viewer');
  const discussion = useDiscussion(place.link === undefined || share ? entry?.id : undefined);
  const { file, topic, setTopic } = discussion;

  const go = (view: View) => {
    if (guard === undefined) goTo(view);
    else guard(() => goTo(view));
  };
  const leave = () => go(siblings.origin);
  const show = (file: Sibling | undefined) => {
    if (file === undefined) return;
    // However many photos were swiped through, going back leads to the timeline.
    if (siblings.origin.view === 'photos') replaceView(siblings.viewOf(file.place));
    else go(siblings.viewOf(file.place));
  };
  useKeys({ ArrowLeft: () => show(siblings.previous), ArrowRight: () => show(siblings.next) });
  const swipeProps = useSwipe((step) => show(step < 0 ? siblings.previous : siblings.next));
  const name = share?.name ?? nameOf(place);
  useTitle(name);

  return (
    <Frame label={name} isDark={viewer === 'picture' || viewer === 'video'} onLeave={leave}>
      <div>
        <PreviewBar
          name={name}
          note={share && t('{who} shared this with you', { who: senderOf(share) })}
          entry={entry}
          siblings={siblings}
          onShow={show}
          onLeave={leave}
          onDownload={() => downloadShown(place, entry, shownText.current?.toJSON())}
          ref={setSlot}
        >
          {file !== undefined && (
            <IconButton
              label={t('Comments')}
              aria-expanded={topic !== undefined}
              onClick={() => setTopic(topic ? undefined : { file })}
            >
              <MessageSquare />
            </IconButton>
          )}
          {/* The editor would lose its file to a rename or a deletion. */}
          {entry && !guard && !share && (
            <PreviewActions place={place} entry={entry} rights={rights} siblings={siblings} />
          )}
        </PreviewBar>
        {share?.message && (
          <p className="preview-message" dir="auto">
            {share.message}
          </p>
        )}
      </div>
      <div className="preview-body">
        <div className="preview-stage" {...swipeProps}>
          <LeaveGuardContext value={setGuard}>
            <ToolsSlot value={slot}>
              <DiscussionContext value={discussion}>
                <Content place={place} error={isFollowing ? undefined : error} onRetry={details.refetch}>
                  {entry && (
                    <ShownTextContext value={shownText}>
                      <Viewer key={key} place={place} entry={entry} canChange={rights.canChange} />
                    </ShownTextContext>
                  )}
                </Content>
              </DiscussionContext>
            </ToolsSlot>
          </LeaveGuardContext>
        </div>
        {topic && (
          <aside className="preview-comments" aria-label={t('Comments')}>
            <Comments key={file} topic={topic} onTopic={setTopic} />
          </aside>
        )}
      </div>
    </Frame>
  );
}

interface ContentProps {
  place: Place;
  error: unknown;
  onRetry: () => unknown;
  children: ReactNode;
}

/** The file, or the error that prevents showing it. Content is hidden as soon as access is lost. */
function Content({ place, error, onRetry, children }: ContentProps) {
  const code = error instanceof Problem ? error.code : undefined;
  if (code === 'not_found') {
    return (
      <Empty icon={<FileX />} title={t('This file is no longer here')}>
        {t('It has been moved, renamed or deleted.')}
        <LostText key={place.path} place={place} />
      </Empty>
    );
  }
  if (error && (code === 'denied' || !children)) return <Failed error={error} onRetry={onRetry} />;
  return children ?? <Loading />;
}
