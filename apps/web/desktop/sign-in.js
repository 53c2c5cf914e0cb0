/** Signing in: the address, the code to compare, and the account that approved it. */
/** @import { Inputs } from './parts.js' */
/** @import { Machine, State } from './types' */
import { ask } from './daemon.js';
import { h } from './dom.js';
import {
  actionButton,
  buttons,
  errorOf,
  field,
  form,
  gate,
  link,
  name,
  problem,
  soft,
  submit,
} from './parts.js';

/**
 * What was entered last, for another attempt.
 * @type {{ address: string, device: string } | undefined}
 */
let typed;

/**
 * @param {State} state
 * @param {Machine} machine
 */
export function signInScreen({ sign_in, account, folders }, machine) {
  if (sign_in.stage === 'waiting') return waiting(sign_in);
  if (sign_in.stage === 'approved') return approved(sign_in, folders.length > 0);
  const address = {
    name: 'address',
    value: typed?.address ?? account?.web ?? '',
    placeholder: 'files.example.org',
  };
  return gate(
    account ? 'Sign in again' : 'Sign in to CloudSync',
    form(
      'sign-in',
      begin,
      field(
        'Server address',
        { ...address, required: true, autofocus: true, autocapitalize: 'none' },
        'The address at which you use CloudSync in your browser.',
      ),
      h(
        'details',
        {},
        h('summary', {}, 'More options'),
        h(
          'div',
          { class: 'stack' },
          field('Name of this computer', { name: 'device', value: typed?.device ?? machine.device }),
          field(
            'Certificate authority',
            { name: 'authority', type: 'file' },
            'Only if your administrator gave you a certificate file (PEM).',
          ),
        ),
      ),
      errorOf('sign-in') || problem(sign_in.stage === 'failed' && sign_in.message),
      buttons(
        submit('sign-in', 'Continue', 'Connecting…'),
        account && actionButton('cancel', 'Cancel', leave),
      ),
    ),
  );
}

/** @param {Inputs} input */
async function begin(input) {
  typed = { address: input('address')?.value ?? '', device: input('device')?.value ?? '' };
  const file = input('authority')?.files?.[0];
  // Whatever else the file holds, a key above all, stays out of the credential file.
  const certificates = (await file?.text())?.match(/-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+/g);
  if (file && !certificates) throw new Error('that file holds no certificate in PEM form');
  await ask('sign-in', { ...typed, authority: certificates?.join('\n').replaceAll('\r', '') });
}

async function leave() {
  await ask('cancel-sign-in', {});
  location.hash = '';
}

/** @param {{ url: string, code: string }} signIn */
function waiting({ url, code }) {
  return gate(
    'Approve this computer',
    soft('Sign in on the page that opens in your browser, and check that it shows this code.'),
    h('p', { class: 'code' }, code),
    h('p', { class: 'soft', role: 'status' }, 'Waiting for your approval…'),
    buttons(
      link('Open the page', url, 'main'),
      actionButton('cancel', 'Cancel', () => ask('cancel-sign-in', {})),
    ),
  );
}

/**
 * @param {{ login: string }} signIn
 * @param {boolean} hasFolders
 */
function approved({ login }, hasFolders) {
  const confirm = async () => {
    await ask('confirm-sign-in', { login });
    location.hash = '';
  };
  return gate(
    'Is this you?',
    h('p', { class: 'account-name' }, 'Signed in as ', h('strong', {}, name(login))),
    soft(
      hasFolders
        ? 'Your folders stay with the account that added them, and sync only while that one is signed in. To move a folder to another account, remove it in Settings and add it again.'
        : 'The files that you sync go to this account.',
    ),
    errorOf('confirm'),
    buttons(
      actionButton('confirm', 'Yes, continue', confirm, 'main'),
      actionButton('confirm', 'No, that is not me', () => ask('cancel-sign-in', {})),
    ),
  );
}
