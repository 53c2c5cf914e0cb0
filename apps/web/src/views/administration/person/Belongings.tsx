import { Database, Folder } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import type { Belonging, PersonLine } from '../../../api/schema';
import { ROLES } from '../../../places/rights';
import { Button } from '../../../ui/Button';
import { Name } from '../../../ui/Name';
import { t } from '../../../words/words';
import { Section } from '../../account/Section';
import { useNames } from '../../sharing/useNames';
import { NewTeam } from '../owners/NewTeam';

interface Props {
  account: PersonLine;
  owned: readonly Belonging[];
  reached: readonly Belonging[];
}

/** The shared folders and buckets that an account owns, and those of others that it can open. */
export function Belongings({ account, owned, reached }: Props) {
  const nameOf = useNames(reached.map(({ owner }) => owner));
  const [given, give] = useState<Belonging>();
  return (
    <>
      {!account.is_guest && (
        <Section title={t('Owns')} note={t('Shared folders and buckets, besides their own files.')}>
          <Rows items={owned} noteOf={({ is_bucket }) => (is_bucket ? t('Bucket') : t('Folder'))}>
            {(item) =>
              !item.is_bucket && (
                <Button variant="quiet" onClick={() => give(item)}>
                  {t('Make it a team folder')}
                </Button>
              )
            }
          </Rows>
        </Section>
      )}
      <Section title={t('Can reach')} note={t('What others have shared, directly or through a group.')}>
        <Rows
          items={reached}
          noteOf={({ role, owner }) => `${ROLES[role]} · ${t('Owner: {who}', { who: nameOf(owner) })}`}
        />
      </Section>
      {given && <NewTeam from={given} onClose={() => give(undefined)} />}
    </>
  );
}

interface RowsProps {
  items: readonly Belonging[];
  noteOf: (item: Belonging) => string;
  /** An item's button. */
  children?: (item: Belonging) => ReactNode;
}

const isHome = ({ name, owner }: Belonging) => name === `~${owner.replace(/^user\//, '')}`;

function Rows({ items, noteOf, children }: RowsProps) {
  if (items.length === 0) return <p className="soft">{t('None')}</p>;
  return (
    <ul className="rows">
      {items.map((item) => (
        <li key={item.ns}>
          {item.is_bucket ? <Database aria-hidden /> : <Folder aria-hidden />}
          <span className="rows-text">
            <Name>{isHome(item) ? t('All of the owner’s files') : item.name}</Name>
            <span className="soft">{noteOf(item)}</span>
          </span>
          {children?.(item)}
        </li>
      ))}
    </ul>
  );
}
