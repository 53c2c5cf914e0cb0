import type { AccountLine, AccountParameters, Accounts, NewAccount } from '../../src/api/schema';
import { Api, requireAll } from './api';
import { PASSWORD } from './browser';
import { Program } from './program';
import type { Access } from './server';
import { Tree } from './tree';

export const ADMINISTRATORS = 'cloudsync-administrators';

export interface Person {
  login: string;
  /** Their session on another device, "Safari on iPhone". */
  api: Api;
  home: Tree;
}

type Profile = Omit<AccountParameters, 'login'>;

/** One test's view of a cluster, in which it creates its accounts and groups. */
export class Cluster {
  readonly address: string;
  readonly s3Address: string;
  /** The session of the first administrator. */
  readonly admin: Api;
  /** The command line, with the administrator's credentials. */
  readonly program: Program;
  readonly #suffix: string;

  /** `suffix` keeps this test's names apart from those of other tests. */
  constructor(access: Access, suffix = '') {
    this.address = access.address;
    this.s3Address = access.s3Address;
    this.admin = new Api(access.address, access.adminCookie);
    this.program = new Program(access.binary, access.directory);
    this.#suffix = suffix;
  }

  /** A login or a group name that no other test uses. */
  unique(name: string): string {
    return name + this.#suffix;
  }

  /** Creates an account that still has its initial password. */
  async addAccount(name: string, profile: Profile = {}): Promise<{ login: string; password: string }> {
    const { login, password } = await this.admin.post<NewAccount>('/accounts', {
      login: this.unique(name),
      ...profile,
    });
    return { login, password: password ?? '' };
  }

  /** Creates an account whose owner has chosen `PASSWORD`. */
  async addPerson(name: string, profile: Profile = {}): Promise<Person> {
    const { login, password } = await this.addAccount(name, profile);
    const api = await Api.signIn(this.address, login, password);
    await api.post('/password', { old: password, new: PASSWORD });
    return { login, api, home: new Tree(api) };
  }

  /** Creates many accounts, with exactly these logins. */
  async importAccounts(logins: readonly string[]) {
    await this.program.run(['admin', 'user', 'import', '-'], ['login', ...logins, ''].join('\n'));
  }

  /** What `cloudsync login --cluster` takes. The command line prints it with each new account. */
  async connectionString(): Promise<string> {
    const created = await this.program.run(['-o', 'json', 'admin', 'user', 'create', this.unique('unused')]);
    return (JSON.parse(created) as { cluster: string }).cluster;
  }

  async accounts(): Promise<AccountLine[]> {
    const accounts: AccountLine[] = [];
    for (let after: string | undefined; ;) {
      const page = await this.admin.get<Accounts>('/accounts', { after });
      accounts.push(...page.accounts);
      if (!page.next) return accounts;
      after = page.next;
    }
  }

  /** Returns the group's name. */
  async addGroup(name: string, ...logins: string[]): Promise<string> {
    const group = this.unique(name);
    await this.admin.post('/groups', { name: group });
    if (logins.length > 0) await this.addMembers(group, logins);
    return group;
  }

  async addMembers(group: string, logins: string[], areManagers = false) {
    requireAll(await this.admin.post(`/groups/${group}`, { add: logins, as_managers: areManagers }));
  }
}
