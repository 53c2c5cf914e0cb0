import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { fetchVersions } from '../../api/files';
import { fetchActivity } from '../../api/history';
import type { Details, Entry, Link, Role } from '../../api/schema';
import { fetchTextGap } from '../../api/search';
import { fetchLinks } from '../../api/sharing';
import { HOME, isSame, nameOf, namesOf, parentOf, withPath, type Place } from '../../places/place';
import { rightsOf, ROLES } from '../../places/rights';
import { useDetails } from '../../state/folder';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { formatSize, formatTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Name } from '../../ui/Name';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { Comments } from '../comments/Comments';
import type { FolderDialogRequest } from '../files/FolderDialogs';
import { SENTENCES } from '../history/ActivityLine';
import { formatDayAndClock, formatMoment } from '../history/moment';
import { Sentence } from '../history/Sentence';
import { describeGap } from '../search/gap';
import { GROUP } from '../sharing/Avatar';
import { CopyItemAddress } from '../sharing/CopyButton';
import { nameOfPerson, useNames } from '../sharing/useNames';
import { useReach } from '../sharing/useReach';
import './details.css';

/** Lines per section. The rest is one button away. */
const LINE_COUNT_MAX = 4;

interface Props {
  place: Place;
  entry: Pick<Entry, 'name' | 'kind' | 'ns'>;
  onOpen: (dialog: FolderDialogRequest | undefined) => void;
}

/** An item at a glance: its size, who has access, its versions and its activity. */
export function DetailsPanel({ place, entry, onOpen }: Props) {
  const { data, error, refetch } = useDetails(place);
  const isFolder = entry.kind === 'dir';
  const canShare = data !== undefined && rightsOf(data.role).canShare && !isSame(place, HOME);
  const more = (label: string, dialog: FolderDialogRequest) => (
    <Button onClick={() => onOpen(dialog)}>{label}</Button>
  );
  return (
    <Dialog title={<Name>{entry.name}</Name>} onClose={() => onOpen(undefined)} isPanel>
      {data === undefined && (error ? <Failed error={error} onRetry={refetch} /> : <Loading />)}
      {data && (
        <>
          <Facts details={data} isFolder={isFolder} />
          {entry.kind === 'file' && <TextGapLine place={place} etag={data.etag} />}
          <Section title={t('Who has access')}>
            <AccessLines place={place} folder={isFolder ? place : parentOf(place)} role={data.role} />
            {canShare && more(t('Manage access'), { what: 'share', place, entry })}
            {!isSame(place, HOME) && <CopyItemAddress id={data.id} />}
          </Section>
          {entry.kind === 'file' && (
            <Section title={t('Versions')}>
              <VersionLines place={place} />
              {more(t('All versions'), { what: 'versions', place })}
            </Section>
          )}
          {entry.kind === 'file' && (
            <Section title={t('Comments')}>
              <Comments key={data.id} topic={{ file: data.id }} />
            </Section>
          )}
          <Section title={t('Activity')}>
            <ActivityLines place={place} name={entry.name} />
            {more(t('All activity'), { what: 'activity', place })}
          </Section>
        </>
      )}
    </Dialog>
  );
}

function Section({ title, children }: { title: string; children: ReactNode }) {
  return (
    <section className="details" aria-label={title}>
      <h3>{title}</h3>
      {children}
    </section>
  );
}

function Line({ note, children }: { note: string; children: ReactNode }) {
  return (
    <li>
      <span>{children}</span> <span className="soft">{note}</span>
    </li>
  );
}

function Facts({ details, isFolder }: { details: Details; isFolder: boolean }) {
  const { size, bytes = size, dirs = 0, files = 0, modified } = details;
  const facts = [
    [t('Size'), formatSize(bytes)],
    isFolder
      ? [t('Contains'), `${counted(dirs, 'folder')} · ${counted(files, 'file')}`]
      : [t('Changed'), formatMoment(modified)],
  ];
  return (
    <dl className="details-facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt className="soft">{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Empty also while search is off or unreachable. */
function TextGapLine({ place, etag }: { place: Place; etag: string }) {
  const { data } = useQuery({
    queryKey: keys.textGap(place, etag),
    queryFn: () => fetchTextGap(place),
    retry: false,
    gcTime: 0,
  });
  return data ? <p className="soft">{describeGap(data)}</p> : null;
}

/** Only those who may share can see the other members. */
function AccessLines({ place, folder, role }: { place: Place; folder: Place; role: Role }) {
  const { login, name } = useSession();
  const { canShare } = rightsOf(role);
  const reach = useReach(folder, canShare);
  const links = useQuery({
    queryKey: keys.linksAbove(place),
    queryFn: () => fetchLinksAbove(place),
    enabled: canShare,
  });
  const lines = (reach.data ?? []).flatMap(({ owner, owner_name, grants }) => [
    { who: owner, name: owner_name, role: 'owner' as const },
    ...grants,
  ]);
  const others = [...Map.groupBy(lines, ({ who }) => who)].filter(([who]) => who !== login);
  const shown = others.slice(0, 2 * LINE_COUNT_MAX);
  return (
    <>
      <ul>
        <Line note={ROLES[role]}>
          <Name>{t('{who} (you)', { who: name || login })}</Name>
        </Line>
        {shown.map(([who, grants]) => (
          <Line key={who} note={[...new Set(grants.map((grant) => ROLES[grant.role]))].join(', ')}>
            {GROUP.test(who) ? (
              t('Group {name}', { name: grants[0]?.name || who.replace(GROUP, '') })
            ) : (
              <Name>{grants[0]?.name || who}</Name>
            )}
          </Line>
        ))}
        {others.length > shown.length && (
          <li>{t('and {others}', { others: counted(others.length - shown.length, 'other') })}</li>
        )}
        {links.data?.slice(0, LINE_COUNT_MAX).map((link) => (
          <Line key={link.id} note={ROLES[link.role]}>
            {link.with ? (
              <Name>{nameOfPerson(link.with)}</Name>
            ) : (
              t('Anyone with the link to {name}', {
                name: quoted((link.place && nameOf(link.place)) || link.path),
              })
            )}
          </Line>
        ))}
      </ul>
      {!canShare && <p className="soft">{t('Only those who can share this see who else has access.')}</p>}
      {reach.isLoading && <Loading />}
      <ProblemLine error={reach.error ?? links.error} />
    </>
  );
}

/** The links to an item and to the folders around it, nearest first. */
async function fetchLinksAbove(place: Place): Promise<Link[]> {
  const names = namesOf(place);
  const links: Link[] = [];
  for (let depth = names.length; depth >= 0 && links.length < LINE_COUNT_MAX; depth--)
    links.push(...(await fetchLinks(withPath(place, names.slice(0, depth)))));
  return links;
}

function VersionLines({ place }: { place: Place }) {
  const { data, error } = useQuery({
    queryKey: keys.latestVersions(place),
    queryFn: () => fetchVersions(place),
  });
  const nameOfLogin = useNames(data?.versions.slice(0, LINE_COUNT_MAX).map(({ author }) => author) ?? []);
  if (data === undefined) return error ? <ProblemLine error={error} /> : <Loading />;
  return (
    <ul>
      {data.versions.slice(0, LINE_COUNT_MAX).map(({ version, committed, author, size }) => (
        <Line key={version} note={`${nameOfLogin(author)} · ${formatSize(size)}`}>
          {formatDayAndClock(committed)}
        </Line>
      ))}
    </ul>
  );
}

function ActivityLines({ place, name }: { place: Place; name: string }) {
  const { data, error } = useQuery({
    queryKey: keys.latestActivity(place),
    queryFn: ({ signal }) => fetchActivity(place, undefined, signal),
  });
  const nameOfLogin = useNames(data?.activities.slice(0, LINE_COUNT_MAX).map(({ who }) => who) ?? []);
  if (data === undefined) return error ? <ProblemLine error={error} /> : <Loading />;
  if (data.activities.length === 0) return <p className="soft">{t('No activity yet')}</p>;
  return (
    <ul>
      {data.activities.slice(0, LINE_COUNT_MAX).map(({ seq, who, what, path, time }) => (
        <Line key={`${seq} ${path}`} note={formatTime(time)}>
          <Sentence
            words={SENTENCES[what]}
            parts={{ who: <b>{nameOfLogin(who)}</b>, name: <Name>{nameOf({ path }) || name}</Name> }}
          />
        </Line>
      ))}
    </ul>
  );
}
