import { FileX, MessageSquare } from 'lucide-react';
import { useRef, useState, type ReactNode } from 'react';
import { Problem } from '../../api/problem';
import type { Entry, Role } from '../../api/schema';
import type { View } from '../../places/address';
import { parentOf, childOf, nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo } from '../../places/router';
import { useDetails } from '../../state/folder';
import { useTitle } from '../../state/site';
import { IconButton } from '../../ui/Button';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Comments } from '../comments/Comments';
import { DiscussionContext, useDiscussion } from '../comments/discussion';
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
import { useSiblings } from './useSiblings';
import { useSwipe } from './useSwipe';

/** A file preview, overlaid on its folder. */
export default function PreviewView({ place, role }: { place: Place; role?: Role }) {
  const folder = parentOf(place);
  const siblings = useSiblings(place);
  const details = useDetails(place);
  const [slot, setSlot] = useState<HTMLElement | null>(null);
  const [guard, setGuard] = useState<LeaveGuard>();
  const shownText = useRef<{ toJSON(): string }>(undefined);
  const error = guard ? undefined : details.error;
  const isMissing = error instanceof Problem && error.code === 'not_found';
  const { entry, key, isFollowing } = useFollowedFile(place, siblings.entry ?? details.data, isMissing);
  const viewer = entry && viewerOf(entry);
  const rights = rightsOf(role ?? details.data?.role ?? 'viewer');
  const discussion = useDiscussion(place.link === undefined ? entry?.id : undefined);
  const { file, topic, setTopic } = discussion;

  const go = (view: View) => {
    if (guard === undefined) goTo(view);
    else guard(() => goTo(view));
  };
  const leave = () => go({ view: 'folder', place: folder });
  const show = (file: Entry | undefined) => {
    if (file !== undefined) go({ view: 'preview', place: childOf(folder, file.name) });
  };
  useKeys({ ArrowLeft: () => show(siblings.previous), ArrowRight: () => show(siblings.next) });
  const swipeProps = useSwipe((step) => show(step < 0 ? siblings.previous : siblings.next));
  useTitle(nameOf(place));

  return (
    <Frame label={nameOf(place)} isDark={viewer === 'picture' || viewer === 'video'} onLeave={leave}>
      <PreviewBar
        place={place}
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
        {entry && !guard && (
          <PreviewActions
            place={place}
            entry={entry}
            rights={rights}
            neighbour={siblings.next ?? siblings.previous}
          />
        )}
      </PreviewBar>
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
