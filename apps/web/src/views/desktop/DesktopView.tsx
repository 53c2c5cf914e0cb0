import { useQuery } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { fetchDesktop, packageAddress, type Package } from '../../api/desktop';
import { keys } from '../../state/keys';
import { useTitle } from '../../state/site';
import { formatSize } from '../../text/text';
import { Name } from '../../ui/Name';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Copyable } from '../account/Copyable';
import { Section } from '../account/Section';
import { systemOf } from './system';
import '../account/account.css';
import './desktop.css';

const SYSTEMS: Record<string, string> = { windows: 'Windows', macos: 'macOS', linux: 'Linux' };

/** How to get the user's files onto their computer. */
export function DesktopView() {
  const { data, error, refetch } = useQuery({ queryKey: keys.desktop, queryFn: fetchDesktop });
  useTitle(t('Get the desktop app'));
  return (
    <div className="page account">
      <h1>{t('Get the desktop app')}</h1>
      {data === undefined ? (
        <>{error ? <Failed error={error} onRetry={refetch} /> : <Loading />}</>
      ) : (
        <>
          <Section
            title={t('Install it')}
            note={t('The app keeps a folder on your computer identical to your files, and works offline.')}
          >
            <Packages packages={data.packages} />
          </Section>
          <Section
            title={t('Sign in')}
            note={t(
              'Start CloudSync and enter this address. Your browser then asks you to approve the device.',
            )}
          >
            <Copyable label={t('Server address')} text={data.address} />
          </Section>
          <Section title={t('Or use a terminal')} note={t('This also works on a machine without a browser.')}>
            <Copyable
              label={t('Terminal commands')}
              text={`cloudsync login ${data.address}\ncloudsync sync ~/CloudSync`}
            />
          </Section>
        </>
      )}
    </div>
  );
}

function Packages({ packages }: { packages: readonly Package[] }) {
  if (packages.length === 0)
    return <p>{t('This server offers no downloads yet. Ask an administrator for the app.')}</p>;
  const own = systemOf(navigator.userAgent);
  const fitting = packages.filter(({ system }) => system === own);
  const others = packages.filter(({ system }) => system !== own);
  return (
    <>
      {fitting.length > 0 && <PackageList title={t('For this computer')} packages={fitting} isRecommended />}
      {fitting.length === 0 && own !== undefined && (
        <p>
          {t('There is no download for {system} here. Ask an administrator.', {
            system: SYSTEMS[own] ?? own,
          })}
        </p>
      )}
      {others.length > 0 && <PackageList title={t('For other computers')} packages={others} />}
    </>
  );
}

interface ListProps {
  title: string;
  packages: readonly Package[];
  isRecommended?: boolean;
}

function PackageList({ title, packages, isRecommended = false }: ListProps) {
  return (
    <>
      <h3 className="packages-title">{title}</h3>
      <ul className="rows packages" aria-label={title}>
        {packages.map(({ name, system, architecture, size }) => (
          <li key={name}>
            <span className="rows-text">
              <strong>
                {[SYSTEMS[system] ?? t('Other file'), architecture].filter(Boolean).join(' · ')}
              </strong>
              <span className="soft">
                <Name>{name}</Name> · {formatSize(size)}
              </span>
            </span>
            <a
              className={`button button-${isRecommended ? 'main' : 'plain'}`}
              href={packageAddress(name)}
              aria-label={`${t('Download')} ${name}`}
              download
            >
              <Download aria-hidden />
              {t('Download')}
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}
