import type { RewindEffect, RewindExample, RewindGroup } from '../../api/schema';
import { quoted } from '../../text/text';
import { Name } from '../../ui/Name';
import { counted, t } from '../../words/words';

const EFFECTS: Record<RewindEffect, string> = {
  revert: t('Back to the earlier content'),
  revert_older: t('Back to an older version, as the one of that time is gone'),
  restore: t('Back from the trash'),
  move: t('Back to the earlier name or place'),
  trash: t('To the trash, as added later'),
  recover: t('Deleted forever, back to the trash or the older versions'),
  keep: t('Left alone, as changed by another person or device'),
  skip: t('Cannot be brought back'),
};

/** The server's reasons for skipping an entry. Rarer ones are shown as they are. */
const REASONS = new Map([
  ['it was deleted for good', t('It was deleted forever.')],
  ['its earlier versions were deleted for good', t('Its earlier versions were deleted forever.')],
  [
    'it was deleted for good, or moved to a folder that you cannot change',
    t('It was deleted forever, or moved to a folder that you cannot change.'),
  ],
  ['somebody else has deleted or moved its folder', t('Someone else has deleted or moved its folder.')],
]);

/** Longer lists start folded, except for what cannot be brought back. */
const OPEN_COUNT_MAX = 3;

/** What a rewind would do or has done, by effect. */
export function Effects({ groups }: { groups: readonly RewindGroup[] }) {
  if (groups.length === 0) return null;
  return (
    <ul className="rewind-effects">
      {groups.map((group) => (
        <li key={group.effect} data-effect={group.effect}>
          <Group {...group} />
        </li>
      ))}
    </ul>
  );
}

function Group({ effect, count, examples }: RewindGroup) {
  const title = (
    <>
      {EFFECTS[effect]}: <strong>{counted(count, 'item')}</strong>
    </>
  );
  if (examples.length === 0) return title;
  return (
    <details open={count <= OPEN_COUNT_MAX || effect === 'skip'}>
      <summary>{title}</summary>
      <ul>
        {examples.map((example, index) => (
          <li key={index}>
            <Name>{example.path}</Name> <span className="soft">{explain(effect, example)}</span>
          </li>
        ))}
        {count > examples.length && (
          <li className="soft">{t('and {count} more', { count: count - examples.length })}</li>
        )}
      </ul>
    </details>
  );
}

function explain(effect: RewindEffect, { detail }: RewindExample) {
  if (detail === '') return null;
  if (effect === 'move') return t('now {path}', { path: quoted(detail) });
  return REASONS.get(detail) ?? <Name>{detail}</Name>;
}
