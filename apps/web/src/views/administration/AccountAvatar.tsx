import { Bot, FolderKanban } from 'lucide-react';
import type { PersonLine } from '../../api/schema';
import { initialOf } from '../../text/text';
import { nameOfAccount } from './accountText';

const ICONS = { person: undefined, team: <FolderKanban />, service: <Bot /> };

export function AccountAvatar({ account }: { account: PersonLine }) {
  return (
    <span className="avatar" aria-hidden>
      {ICONS[account.kind] ?? initialOf(nameOfAccount(account))}
    </span>
  );
}
