//! Proves email addresses with mailed tokens, which can also reset a password (decision 0051).

use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::audit::Actor;
use proto::directory::{Letter, LetterClaim, LetterPurpose, ProofStep, ProveAddress};
use proto::people::{AccountEdit, PeopleChange};
use raft::State;
use tree::namespace::{self, Account, StandingRow};
use types::{Error, Login, Result};

use super::audit::actor;
use super::core::Metaserver;
use super::people;
use super::revocations::Revoker;
use crate::passwords::Passwords;

/// Issues and redeems the tokens.
#[derive(Debug)]
pub(super) struct Addresses {
    server: Arc<Metaserver>,
    revoker: Arc<Revoker>,
    passwords: Arc<Passwords>,
}

impl Addresses {
    pub(super) fn new(server: Arc<Metaserver>, revoker: Arc<Revoker>, passwords: Arc<Passwords>) -> Self {
        Self { server, revoker, passwords }
    }

    pub(super) async fn prove(&self, caller: &Caller, request: ProveAddress) -> Result<Option<Letter>> {
        let ProveAddress { login, step } = request;
        let permission = match step {
            ProofStep::Issue(..) | ProofStep::Reset { .. } => Action::ActAsNode,
            ProofStep::Confirm(_) => Action::ActForAccount(&login),
            ProofStep::Vouch => Action::AdministerCluster,
        };
        authorize(caller.who(), permission)?;
        let partition = self.server.login_partition(&login);
        let (account, standing) = read(&self.server, &login).await?;
        let (secret, now) = (&self.server.secret, self.server.env.clock.agreed());
        let redeem = |purpose, token: &str| {
            let unfit =
                || Error::denied("this email's link has expired or was used already: ask for a new one");
            let claim = claim(&account, &standing, purpose).ok_or_else(unfit)?;
            secret
                .check_letter_token(claim, token, now)
                .map(|()| AccountEdit::Prove(claim.address.to_owned()))
        };
        let (by, action, edits) = match step {
            ProofStep::Issue(purpose, valid_ms) => {
                return issue(&self.server, &login, purpose, valid_ms).await;
            }
            ProofStep::Confirm(token) => {
                (actor(caller), "account.confirm", vec![redeem(LetterPurpose::Confirm, &token)?])
            }
            ProofStep::Vouch => {
                let addresses =
                    standing.is_pending.then(|| login.to_string()).into_iter().chain([account.info.email]);
                (actor(caller), "account.confirm", addresses.map(AccountEdit::Prove).collect())
            }
            ProofStep::Reset { token, password } => {
                let proof = redeem(LetterPurpose::Reset, &token)?;
                let hash = self.passwords.hash(password, self.server.env.random.bytes()).await?;
                let mut edits = vec![AccountEdit::SetPassword { hash, is_temporary: false }, proof];
                match standing.is_pending {
                    true => edits.extend([AccountEdit::Reclaim, AccountEdit::SignOut { keep: None }]),
                    false => edits.extend(
                        account.is_temporary.then_some(AccountEdit::SignOutSinceReset { keep: None }),
                    ),
                }
                (Actor { who: format!("user/{login}"), from: None }, "account.password", edits)
            }
        };
        let edit = PeopleChange::EditAccount { login, action: action.to_owned(), edits };
        let changed = self.server.change_people(partition, by, edit).await?;
        self.revoker.publish_revocations(partition, &changed).await.map(|_| None)
    }
}

/// A token to mail to an account; `None` if it can get none.
pub(super) async fn issue(
    server: &Metaserver,
    login: &Login,
    purpose: LetterPurpose,
    valid_ms: u64,
) -> Result<Option<Letter>> {
    let (account, standing) = read(server, login).await?;
    Ok(claim(&account, &standing, purpose).map(|claim| Letter {
        address: claim.address.to_owned(),
        token: server.secret.letter_token(claim, server.env.clock.agreed().plus(valid_ms)),
    }))
}

async fn read(server: &Metaserver, login: &Login) -> Result<(Account, StandingRow)> {
    let (name, has_provider) = (login.clone(), server.has_provider);
    let read = move |state: &State| {
        let account = people::read_account(state, &name, has_provider)?;
        Ok((account, namespace::standing(state, &name)?.unwrap_or_default()))
    };
    server.read_newest(&server.group(server.login_partition(login))?, read).await
}

/// What a token for this account is bound to; `None` if it can get none.
fn claim<'a>(
    account: &'a Account,
    standing: &StandingRow,
    purpose: LetterPurpose,
) -> Option<LetterClaim<'a>> {
    let Account { info, password, .. } = account;
    let address = match purpose {
        LetterPurpose::Confirm => Some(info.email.as_str()),
        // The provider signs this person in.
        LetterPurpose::Reset if password.is_empty() => None,
        LetterPurpose::Reset if standing.is_pending => Some(info.login.as_str()),
        LetterPurpose::Reset => Some(info.email.as_str()).filter(|address| standing.has_proved(address)),
    };
    let address = address.filter(|address| !address.is_empty() && info.state == AccountState::Active)?;
    Some(LetterClaim { purpose, login: &info.login, address, password })
}
