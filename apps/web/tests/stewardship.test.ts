/** What an administrator does about one account, a list or the whole organisation, and how each can go wrong. */
import { readFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import type { Audit, PersonDetails, RuleSet, TrashListing } from '../src/api/schema';
import { API, Api } from './support/api';
import { expectAccessible, PASSWORD, screenshot } from './support/browser';
import { ADMINISTRATORS, type Person } from './support/cluster';
import { holdNext, logRequests, refuseNext } from './support/routes';
import { cluster, page, reopen, setUpStage, startOwnCluster } from './support/stage';

let bob: Person;

setUpStage();
beforeEach(async () => {
  bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
});

const button = (name: string) => page.getByRole('button', { name, exact: true }).last();
const text = (wanted: string | RegExp) => page.getByText(wanted).first().waitFor();
const shown = async (name: string) =>
  (await page.getByRole('textbox', { name, exact: true }).textContent()) ?? '';
const detailsOf = (login: string) => cluster.admin.get<PersonDetails>(`/organisation/people/${login}`);

async function open(address: string) {
  const ann = await cluster.addPerson('ann');
  await cluster.addMembers(ADMINISTRATORS, [ann.login]);
  await ann.api.lendTo(page);
  await page.goto(`/administration/${address}`);
}

async function manage(action: string) {
  await button('Manage').click();
  await page.getByRole('menuitem', { name: action }).click();
}

async function download(name: string): Promise<Buffer> {
  const started = page.waitForEvent('download');
  await button(name).click();
  return readFileSync(await (await started).path());
}

async function preview(lines: readonly string[]) {
  await page.getByLabel('Paste a list').fill(lines.join('\n'));
  await button('Preview').click();
}

function saveRules(rules: Partial<RuleSet>) {
  return cluster.admin.send('PUT', '/organisation/rules', JSON.stringify(rules), {
    'Content-Type': 'application/json',
  });
}

test('a person is renamed, and signs in with the new name', async () => {
  const [taken, name] = [await cluster.addAccount('cy'), cluster.unique("Bob O'Ray")];
  await open(`people/${bob.login}`);
  await manage('Change username');
  await page.getByLabel('Username', { exact: true }).fill(taken.login);
  await button('Save').click();
  await text('Somebody else signs in with this name.');
  await page.getByLabel('Username', { exact: true }).fill(name);
  await button('Save').click();
  await page.locator('.person-head').getByText(name).waitFor();
  expect((await (await Api.signIn(cluster.address, name, PASSWORD)).session()).login).toBe(bob.login);
});

test('a stolen device is signed out with what it has made', async () => {
  await bob.api.post('/tokens', { name: 'Back door' });
  await open(`people/${bob.login}`);
  await button('Sign out “Safari on iPhone”').click();
  await page.getByLabel('Its devices, keys, links and shares').selectOption('End them all');
  await button('Sign out').click();
  await page.getByRole('region', { name: 'Devices' }).getByText('None').waitFor();
  expect((await detailsOf(bob.login)).devices).toEqual([]);
});

test('a rewind is counted before it starts', async () => {
  await bob.home.write('/ransom.txt', 'pay');
  await open(`people/${bob.login}`);
  await button('Rewind…').click();
  await button('Count the changes').click();
  await text('This undoes 1 change.');
  expect(await bob.home.names('/')).toEqual(['ransom.txt']);
  await button('Start the rewind').click();
  await expect.poll(() => bob.home.names('/')).toEqual([]);
});

test('a person is exported for a reason', async () => {
  await bob.home.write('/diary.txt', 'dear');
  await open(`people/${bob.login}`);
  await button('Export…').click();
  await page.getByLabel('Reason').fill(`Request of ${bob.login}`);
  expect((await download('Download')).toString('latin1')).toContain('diary.txt');
  const { lines } = await cluster.admin.get<Audit>('/audit', { q: `break-glass ${bob.login}` });
  expect(lines[0]?.detail).toContain('Request of');
});

test('a person is erased only without a hold, and with their name typed', async () => {
  await open(`people/${bob.login}`);
  await button('Place a hold…').click();
  await page.getByLabel('Reason').fill('Case <7>');
  await button('Place the hold').click();
  await page.getByRole('region', { name: 'Legal holds' }).getByText('Case <7>').waitFor();
  await button('Erase…').click();
  await text('cannot be erased while its data is held');
  expect(await button('Erase forever').isDisabled()).toBe(true);
  await button('Cancel').click();
  await button('Lift').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Lift' }).click();
  await text('The hold is lifted.');

  await button('Erase…').click();
  await page.getByLabel('to confirm').fill('bob');
  expect(await button('Erase forever').isDisabled()).toBe(true);
  await screenshot(page, 'erase');
  await expectAccessible(page);
  await page.getByLabel('to confirm').fill(bob.login);
  await button('Erase forever').click();
  await text(`Erased “${bob.login}”.`);
  await page.getByLabel('Search people').waitFor();
  await expect(Api.signIn(cluster.address, bob.login, PASSWORD)).rejects.toThrow();
});

test('a hold is named when it keeps an account or a file from being deleted', async () => {
  await bob.home.write('/contract.txt', 'signed');
  await bob.home.remove('/contract.txt');
  await cluster.admin.post(`/organisation/people/${bob.login}`, { action: 'hold', reason: 'Case 8' });
  await open(`people/${bob.login}`);
  await manage('Delete');
  await button('Delete').click();
  await text('This is under a legal hold.');
  expect((await detailsOf(bob.login)).person.state).toBe('active');
  await reopen({});
  await bob.api.lendTo(page);
  await page.goto('/trash');
  await page.getByRole('row', { name: 'contract.txt' }).click();
  await button('Delete forever').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete forever' }).click();
  await text('This is under a legal hold.');
  expect((await bob.api.get<TrashListing>('/trash')).removed).toHaveLength(1);
});

test('a successor without room is refused before anything changes', async () => {
  const cy = await cluster.addPerson('cy');
  await cy.home.write('/own.txt', 'x'.repeat(1000));
  await cluster.admin.post(`/accounts/${cy.login}`, { change: 'quota', limit: 3000 });
  await bob.home.write('/report.txt', 'x'.repeat(3000));
  await open(`people/${bob.login}`);
  await manage('Disable');
  await page.getByRole('combobox', { name: 'Successor' }).fill(cy.login);
  await button('Choose').click();
  await button('Disable and hand over').click();
  await text(`“${cy.login}” has 2 kB left, and these files need 3 kB. Nothing was changed.`);
  expect(await bob.home.names('/')).toEqual(['report.txt']);
  expect((await cluster.admin.get<Audit>('/audit', { q: `hand-over ${bob.login}` })).lines).toEqual([]);
  await cluster.admin.post(`/accounts/${cy.login}`, { change: 'quota', limit: 4000 });
  await button('Disable and hand over').click();
  await text('Handed over to');
  expect(await cy.home.names(`/Files of ${bob.login}`)).toEqual(['report.txt']);
});

test('a successor who is only typed is not passed over, and one who cannot sign in is refused', async () => {
  const cy = await cluster.addAccount('cy');
  await cluster.admin.post(`/accounts/${cy.login}`, { change: 'disable' });
  await open(`people/${bob.login}`);
  await manage('Disable');
  await page.getByRole('combobox', { name: 'Successor' }).fill(cy.login);
  await button('Choose').click();
  await button('Disable and hand over').click();
  await text(`“${cy.login}” cannot take over.`);
  expect((await detailsOf(bob.login)).person.state).toBe('active');
});

test("a person's shared folder becomes a team folder, whose members and limit are changed", async () => {
  const [cy, name] = [await cluster.addPerson('cy', { name: 'Cy Young' }), cluster.unique('Plans')];
  await bob.home.mkdir(`/${name}`);
  await bob.home.write(`/${name}/roof.txt`, 'tiles');
  await bob.home.share(`/${name}`, { [cy.login]: 'viewer' });
  await open(`people/${bob.login}`);
  await button('Make it a team folder').click();
  await button('Create team folder').click();
  expect(await page.getByLabel('Access level for Bob Ray').inputValue()).toBe('manager');
  await manage('Storage limit');
  await page.getByLabel('Storage in GB').fill('3');
  await button('Save').click();
  await text('5 B of 3 GB');
  expect(await bob.home.text(`/${name}/roof.txt`)).toBe('tiles');
  await button('Remove Cy Young').click();
  await text('Cy Young no longer has access.');
  expect((await detailsOf(cy.login)).reached).toEqual([]);
  await page.getByRole('link', { name: 'Team folders' }).click();
  await page.getByRole('link', { name }).waitFor();
});

test('a service account gets a token that is shown once, and loses it', async () => {
  await open('services');
  await button('New service account').click();
  await page.getByLabel('Username').fill(cluster.unique('backup'));
  await button('Create account').click();
  await button('New key or token').click();
  await page.getByLabel('Name', { exact: true }).fill('Nightly');
  await button('Create').click();
  expect(await shown('Secret key')).not.toBe('');
  await button('Done').click();
  await button('New key or token').click();
  await page.getByLabel('Name', { exact: true }).fill('Report');
  await page.getByLabel('Kind').selectOption('token');
  await button('Create').click();
  const token = await shown('Token');
  const headers = { Authorization: `Bearer ${token}` };
  const status = async () => (await fetch(`${cluster.address}${API}/entries?path=/`, { headers })).status;
  expect(await status()).toBe(200);
  await button('Done').click();
  expect(await page.content()).not.toContain(token);
  await screenshot(page, 'service');
  await expectAccessible(page);
  await text(/API token · .*since .*\d:\d\d/);
  await button('Revoke “Report”').click();
  await text('Programs that use it stop working.');
  expect(await status()).toBe(200);
  await button('Revoke').click();
  await expect.poll(status).toBe(401);
});

test("anybody's link is found and revoked", async () => {
  for (const name of ['Plans', 'Prices']) {
    await bob.home.mkdir(`/${name}`);
    await bob.home.link(`/${name}`, 'viewer');
  }
  await open('links');
  await page.getByLabel('Search by item or username').fill(`${bob.login} pri`);
  const rows = page.getByRole('list', { name: 'Links' }).getByRole('listitem');
  await expect
    .poll(() => rows.allTextContents())
    .toEqual([expect.stringMatching(/^Prices.*made by Bob Ray/)]);
  await button('Revoke “Prices”').click();
  await button('Revoke').click();
  await text('No links found');
  expect((await detailsOf(bob.login)).links.map(({ name }) => name)).toEqual(['Plans']);
});

test('a bad list names its lines, and without email the first passwords are a download', async () => {
  const [dee, eve] = [cluster.unique('dee'), cluster.unique('eve')];
  await open('people');
  await button('Import').click();
  await preview(['login,name,quota', `${dee},Dee,plenty`, '=cmd,Eve,']);
  const reasons = page.getByRole('alert').getByRole('listitem');
  await expect
    .poll(() => reasons.allTextContents())
    .toEqual([expect.stringMatching(/^line 2: quota/), expect.stringMatching(/^line 3: /)]);
  await screenshot(page, 'import-refused');
  await preview(['login\tname', `${dee}\t=1+1`, `${eve}\tEve`]);
  await text('To create: 2 accounts');
  await button('Import').click();
  await button('Done').click();
  await page.getByRole('dialog', { name: 'Close without the passwords?' }).getByText('Cancel').click();
  const [head, ...rows] = (await download('Download passwords')).toString().trimEnd().split('\r\n');
  expect([head, rows.length]).toEqual(['\ufefflogin,password,link', 2]);
  const [login = '', password = ''] = rows[0]?.split(',') ?? [];
  expect(await (await Api.signIn(cluster.address, login, password)).session()).toMatchObject({
    login: dee,
    name: '=1+1',
  });
  await button('Done').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
});

test('a mass removal by a complete list is refused or paused until it is allowed, and SCIM gets a token', async () => {
  await startOwnCluster();
  await saveRules({ removal_count_max: 1 });
  await cluster.admin.send('POST', '/organisation/import?apply=true', 'login\na1\na2\na3\na4', {
    'Content-Type': 'text/csv',
  });
  const countDisabled = async () =>
    (await cluster.accounts()).filter(({ state }) => state === 'disabled').length;
  const importComplete = async (logins: string[], outcome: string) => {
    await button('Import').click();
    await page.getByLabel('The list is complete').check();
    await preview(['login', ...logins]);
    await text(/To disable and sign out: \d/);
    await button('Import').click();
    await text(outcome);
    await page.keyboard.press('Escape');
  };
  await open('people');
  await importComplete(['a1'], 'This would disable so many people that nothing was changed.');
  expect(await countDisabled()).toBe(0);
  await importComplete(['a1', 'a2', 'a3'], 'Disabled: 1.');
  await importComplete(['a1', 'a2'], 'allow removals under “Directory”');
  await page.getByRole('link', { name: 'Directory' }).click();
  await text('Many people have left at once');
  await screenshot(page, 'directory-paused');
  await button('Allow removals').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Allow removals' }).click();
  await page.getByText('Many people have left at once').waitFor({ state: 'detached' });

  await button('New SCIM token').click();
  const headers = { Authorization: `Bearer ${await shown('Token')}` };
  await button('Done').click();
  expect((await fetch(`${await shown('SCIM address')}/Users`, { headers })).status).toBe(200);
  await page.getByRole('link', { name: 'People' }).click();
  await importComplete(['a1'], 'Disabled: 2.');
  expect(await countDisabled()).toBe(3);
});

test('rules that would lock everybody out are refused, and those of another administrator are not overwritten', async () => {
  await startOwnCluster();
  await open('rules');
  await page.getByLabel('Allow only single sign-on').check();
  await button('Review and save').click();
  await button('Save rules').click();
  await text('Single sign-on is not set up');
  await button('Cancel').click();
  await page.getByLabel('Allow only single sign-on').uncheck();
  await page.getByLabel('Days that a link lasts').fill('30');
  await saveRules({ link_days_max: 7 });
  await button('Review and save').click();
  await button('Save rules').click();
  await text('Somebody else has changed the rules meanwhile.');
  await button('Cancel').click();
  await expect.poll(() => page.getByLabel('Days that a link lasts').inputValue()).toBe('7');
});

test('an open page says that a required second factor has signed it out', async () => {
  await startOwnCluster();
  const cy = await cluster.addPerson('cy');
  await cy.api.lendTo(page);
  await page.goto('/files');
  await button('New folder').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Work');
  const { held } = await holdNext(page, /^POST \/changes/);
  await button('Create').click();
  const request = await held;
  await cluster.program.run(['admin', 'rules', 'set', '--second-factor', 'required', '--yes']);
  await request.continue();
  await text('Your organisation now requires two-factor authentication.');
});

test('the CSV of the audit log has every page, or is not saved', async () => {
  await Promise.all(
    Array.from({ length: 10 }, async () => {
      for (let limit = 1; limit <= 101; limit++)
        await cluster.admin.post(`/accounts/${bob.login}`, { change: 'quota', limit });
    }),
  );
  await open('audit');
  await page.getByLabel('Search audit log').fill(`${bob.login} create`);
  await page.getByRole('row', { name: `Created an account ${bob.login}` }).waitFor();
  await page.getByLabel('Search audit log').fill(`${bob.login} quota`);
  await button('Load more').click();
  await expect.poll(() => page.locator('tbody tr').count()).toBe(400);
  await refuseNext(page, /^GET \/audit/, 'unavailable');
  await button('Save as CSV').click();
  await text('The server is temporarily unavailable.');
  expect((await download('Save as CSV')).toString().match(/account\.quota/g)?.length).toBe(1010);
});

test('a double click imports once, and a reload asks before it loses the passwords', async () => {
  await open('people');
  await button('Import').click();
  await preview(['login', cluster.unique('dee')]);
  await text('To create: 1 account');
  const requests = logRequests(page);
  await button('Import').dblclick();
  await button('Download passwords').waitFor();
  expect(requests.filter((line) => line.startsWith('POST /organisation/import'))).toHaveLength(1);
  const asked = page.waitForEvent('dialog');
  await page.evaluate(() => void setTimeout(() => location.reload()));
  await (await asked).dismiss();
  expect((await download('Download passwords')).toString()).toContain(cluster.unique('dee'));
});

test('the preview of an import shows each value that changes, old and new', async () => {
  const [cy, dee] = [cluster.unique('cy'), cluster.unique('dee')];
  await cluster.program.run(['admin', 'user', 'import', '-'], `login,name,quota\n${cy},Cy Young,5GB\n`);
  await cluster.admin.post(`/organisation/people/${cy}`, { action: 'rename', user_name: `${cy}.old` });
  await open('people');
  await button('Import').click();
  await preview(['login,name,quota', `${cy},,1GB`, `${bob.login},Bob Berg,`, `${dee},,10`]);
  await text('To update: 2 accounts');
  expect((await page.getByRole('dialog').getByRole('listitem').allTextContents()).sort()).toEqual([
    `${bob.login}: Bob Ray → Bob Berg`,
    `${cy}: storage limit 5 GB → storage limit 1 GB`,
    `${dee}: storage limit 10 B`,
  ]);
});
