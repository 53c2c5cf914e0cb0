import type { PersonLine } from '../../api/schema';
import { Describe } from './Describe';
import { RenameTeam } from './owners/RenameTeam';
import { Erase } from './person/Erase';
import { ExportPerson } from './person/ExportPerson';
import { Leave } from './person/Leave';
import { PlaceHold } from './person/PlaceHold';
import { Rename } from './person/Rename';
import { RewindPerson } from './person/RewindPerson';
import { Welcome } from './person/Welcome';
import { Quota } from './Quota';
import { Reset, ResetCodes, Secure } from './Reset';
import { SetState, type StateStep } from './SetState';

const FOR_ONE = {
  describe: Describe,
  reset: Reset,
  codes: ResetCodes,
  secure: Secure,
  rename: Rename,
  renameTeam: RenameTeam,
  welcome: Welcome,
  leave: Leave,
  rewind: RewindPerson,
  hold: PlaceHold,
  export: ExportPerson,
  erase: Erase,
};

export type SingleStep = keyof typeof FOR_ONE;

/** The requested action and its accounts. */
export type AccountDialogRequest =
  { what: SingleStep; account: PersonLine } | { what: 'quota' | StateStep; accounts: PersonLine[] };

export interface AccountDialogProps {
  account: PersonLine;
  onClose: () => void;
}

export function AccountDialog({ dialog, onClose }: { dialog: AccountDialogRequest; onClose: () => void }) {
  if ('account' in dialog) {
    const Shown = FOR_ONE[dialog.what];
    return <Shown account={dialog.account} onClose={onClose} />;
  }
  if (dialog.what === 'quota') return <Quota accounts={dialog.accounts} onClose={onClose} />;
  return <SetState step={dialog.what} accounts={dialog.accounts} onClose={onClose} />;
}
