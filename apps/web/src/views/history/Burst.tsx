import { ChevronDown, ChevronUp } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import type { FileVersion } from '../../api/schema';
import { Button } from '../../ui/Button';
import { counted, t } from '../../words/words';
import { useNames } from '../sharing/useNames';

/** The earlier versions of a burst of typing, folded into one row. `children` are their own rows. */
export function Burst({ versions, children }: { versions: readonly FileVersion[]; children: ReactNode }) {
  const [isOpen, setOpen] = useState(false);
  const logins = versions.flatMap(({ contributors }) => contributors);
  const names = [...new Set(logins.map(useNames(logins)))].join(', ');
  return (
    <>
      <li className="version-burst">
        <Button variant="quiet" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? <ChevronUp aria-hidden /> : <ChevronDown aria-hidden />}
          {t('{versions} just before, by {names}', { versions: counted(versions.length, 'version'), names })}
        </Button>
      </li>
      {isOpen && children}
    </>
  );
}
