import { changePassword, fetchSession, resetPassword, signIn } from '../../api/account';
import { fetchShared } from '../../api/sharing';
import { isSpent } from './secret';

export interface Invitation {
  login: string;
  /** The temporary password. */
  password: string;
  /** Only in the email, so it proves the address. Otherwise empty. */
  token: string;
}

export interface Greeting {
  isUsed?: boolean;
  /** Somebody else who is signed in on this browser. */
  otherLogin?: string;
  inviter?: string | undefined;
  hasName?: boolean;
  folders?: { ns: string; name: string }[];
}

/** Signs in with the temporary password, to learn who invites to what. */
export async function fetchGreeting({ login, password }: Invitation): Promise<Greeting> {
  let session = await fetchSession();
  // An inviter who tries the link must not lose their own session by merely opening it.
  if (session !== null && session.login !== login) return { otherLogin: session.login };
  try {
    session ??= await signIn({ login, password });
  } catch (error) {
    if (isSpent(error)) return { isUsed: true };
    throw error;
  }
  const { is_temporary, invited_by, name } = session;
  return {
    isUsed: !is_temporary,
    inviter: invited_by ? invited_by.name || invited_by.login : undefined,
    hasName: name !== '',
    folders: await fetchShared(),
  };
}

/** Sets the password, and leaves the browser signed in. */
export async function accept({ login, password, token }: Invitation, chosen: string) {
  if (token !== '') {
    await resetPassword(login, token, chosen);
    await signIn({ login, password: chosen });
    return;
  }
  if ((await fetchSession())?.login !== login) await signIn({ login, password });
  await changePassword(password, chosen);
}
