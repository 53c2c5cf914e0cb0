import type { FileMatch } from '../../api/schema';
import { parentOf, namesOf, type Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { formatFullTime, formatSize, formatTime, BIDI_AND_CONTROLS } from '../../text/text';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { Thumbnail } from '../files/Thumbnail';
import { useName } from '../history/useName';
import { describeGap } from './gap';

/** A search result: its name, its folder and the passage that matches. */
export function Hit({ hit: { ns, path, entry, owner, snippet, text_gap } }: { hit: FileMatch }) {
  const place: Place = ns === undefined ? { path } : { ns, path };
  const folder = { view: 'folder', place: parentOf(place) } as const;
  const who = useName(owner);
  const start = ns === undefined ? t('My files') : t('Shared by {who}', { who });
  const view = entry.kind === 'dir' ? 'folder' : 'preview';
  return (
    <li className="hit">
      <Thumbnail place={place} entry={entry} />
      <div className="hit-text">
        {/* A symbolic link cannot be opened, so it leads to its folder. */}
        <ViewLink className="hit-name" to={entry.kind === 'link' ? folder : { view, place }}>
          <Name>{entry.name}</Name>
        </ViewLink>
        <p className="hit-facts soft">
          <ViewLink to={folder}>
            <Name>{[start, ...namesOf(folder.place)].join(' / ')}</Name>
          </ViewLink>
          {entry.kind === 'file' && <span>{formatSize(entry.size)}</span>}
          <time title={formatFullTime(entry.modified)}>{formatTime(entry.modified)}</time>
        </p>
        {snippet.length > 0 && (
          <p className="hit-snippet" dir="auto">
            {snippet.map(({ text, is_match }, index) => {
              const plain = text.replace(BIDI_AND_CONTROLS, ' ');
              return is_match ? <mark key={index}>{plain}</mark> : plain;
            })}
          </p>
        )}
        {text_gap !== null && <p className="hit-gap soft">{describeGap(text_gap)}</p>}
      </div>
    </li>
  );
}
