//! Administration of accounts, tenants and the audit log.

use std::collections::BTreeSet;
use std::path::PathBuf;

use client::roster::to_csv;
use device::Session;
use proto::accounts::{AccountChange, AccountInfo, CreateAccount, login_slot};
use proto::audit::{AuditEvent, AuditFilter, BreakGlass};
use proto::keys::{CreateTenant, ListKeys};
use proto::links::LinkScope;
use proto::provider::{FindSubject, Subject};
use proto::roster::{AccountKind, PeopleFilter};
use serde_json::{Value, json};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Error, Login, Millis, Principal, Result, TenantId, printable};

use super::ask::read_password;
use super::report::{
    account_json, account_text, audit_event_json, enforcement_json, quota_text, state_word, used,
};
use super::{import, organisation};
use crate::args::{AdminTenant, AdminUser, AuditRequest, BreakGlassRequest, Quota};
use crate::exit::{self, Failure};
use crate::output::{Format, Outcome, Table, size, time, write_out};

/// Runs an `admin user` subcommand.
pub async fn user(session: &Session, command: AdminUser, format: Format) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let change = async |login: &Login, change: AccountChange, text: String| {
        change_account(session, login, change, text).await
    };
    match command {
        AdminUser::Create { login, name, email, tenant, quota, out, password } => {
            let password = if password.password_stdin { Some(read_password(password, "")?) } else { None };
            let tenant = TenantId(tenant);
            create(session, CreateAccount { login, tenant, name, email, password, quota }, out).await
        }
        AdminUser::List => list(session).await,
        AdminUser::Guests => organisation::guests(session).await,
        AdminUser::Show { login } => show(session, login).await,
        AdminUser::HandOver { login, to, yes } => organisation::hand_over(session, &login, &to, yes).await,
        AdminUser::Rename { login, name } => {
            cluster.rename_person(&login, &name).await?;
            let text = format!("{login} signs in as {}", printable(&name));
            Ok(Outcome::ok(text, json!({ "login": login.as_str(), "user_name": name })))
        }
        AdminUser::Welcome { login } => {
            cluster.welcome(&login).await?;
            Ok(Outcome::ok(format!("mailed {login} a welcome"), json!({ "login": login.as_str() })))
        }
        AdminUser::Disable { login } => {
            change(&login, AccountChange::Disable, format!("{login} cannot sign in any more")).await
        }
        AdminUser::Promote { login } => {
            cluster.promote_guest(&login).await?;
            Ok(Outcome::ok(format!("{login} is a full member"), json!({ "login": login.as_str() })))
        }
        AdminUser::Confirm { login } => {
            cluster.prove_address(&login, proto::directory::ProofStep::Vouch).await?;
            Ok(Outcome::ok(
                format!("the address of {login} is confirmed"),
                json!({ "login": login.as_str() }),
            ))
        }
        AdminUser::Enable { login } => {
            change(&login, AccountChange::Enable, format!("{login} can sign in again")).await
        }
        AdminUser::Erase { .. } => unreachable!("the full program erases people"),
        AdminUser::Delete { login, yes: false } => {
            cluster.fetch_account(&login).await?;
            Err(Failure::refused(format!(
                "this would delete {login}, permanently after 30 days, and end its links and shared files \
                 for good: add --yes to do it"
            )))
        }
        AdminUser::Delete { login, yes: true } => {
            let text = format!(
                "{login} is deleted; for 30 days `cloudsync admin user enable {login}` brings it back, \
                 without its links and shared files"
            );
            change(&login, AccountChange::Delete, text).await
        }
        AdminUser::Reset { login } => {
            let text = format!(
                "{login} has a new password, and nothing else has changed; after a break-in, run \
                 `cloudsync admin user secure {login}`"
            );
            change(&login, AccountChange::Reset, text).await
        }
        AdminUser::ResetCodes { login } => {
            change(&login, AccountChange::ResetCodes, format!("{login} signs in without a code")).await
        }
        AdminUser::Secure { login } => secure(session, &login).await,
        AdminUser::Invite => {
            let text = invitation(session)?;
            let json = json!({ "command": text });
            Ok(Outcome::ok(text, json))
        }
        AdminUser::Link { login, subject: Some(id) } => link_subject(session, login, id).await,
        AdminUser::Link { login, subject: None } => {
            let text = format!(
                "this account will be linked to the first person who signs in at the provider as {login} within a week, using\n{}",
                invitation(session)?
            );
            change(&login, AccountChange::Link, text).await
        }
        AdminUser::Quota { login, limit: Quota(limit) } => {
            let shown = limit.map_or("unlimited".to_owned(), size);
            change(&login, AccountChange::SetQuota(limit), format!("the quota of {login} is {shown}")).await
        }
        AdminUser::Export => export(session, format).await,
        AdminUser::Import(request) => import::import(session, request).await,
    }
}

/// Changes an account, and shows any new password below the text.
async fn change_account(
    session: &Session,
    login: &Login,
    change: AccountChange,
    text: String,
) -> exit::Result<Outcome> {
    let changed = session.cluster.change_account(login, change).await?;
    let mut json = enforcement_json(changed.told);
    json["login"] = login.as_str().into();
    json["secrets"] = changed.secrets.clone().into();
    if let [password] = &changed.secrets[..] {
        json["password"] = password.as_str().into(); // The same field as in `create`.
    }
    let secrets: String = changed.secrets.iter().map(|secret| format!("\npassword: {secret}")).collect();
    Ok(Outcome::ok(text + &secrets, json))
}

async fn secure(session: &Session, login: &Login) -> exit::Result<Outcome> {
    let text = format!(
        "{login} is signed out everywhere. If the account has been used, its tokens, keys, links and \
         shared files have ended"
    );
    let mut outcome = change_account(session, login, AccountChange::Secure, text).await?;
    if outcome.json["password"].is_null() {
        outcome.text +=
            "\nThe password comes from LDAP or the identity provider, and still works: change it there";
        outcome.exit = exit::Exit::Error;
    } else {
        outcome.text += "\nTwo-factor authentication is off";
    }
    Ok(outcome)
}

async fn export(session: &Session, format: Format) -> exit::Result<Outcome> {
    let mut accounts = session.cluster.list_accounts().await?;
    if format == Format::Table {
        // An import would make people of team folders and service accounts.
        let all = session.cluster.list_people(&PeopleFilter::default()).await?;
        let others = all.into_iter().filter(|it| it.profile.kind != AccountKind::Person);
        let others = BTreeSet::from_iter(others.map(|it| it.info.login));
        accounts.retain(|account| !others.contains(&account.login));
        // Write it raw: terminal escaping would change the names.
        write_out(to_csv(&accounts)?.as_bytes())?;
        return Ok(Outcome::default());
    }
    Ok(Outcome::ok("", accounts.iter().map(|account| account_json(account, None)).collect()))
}

async fn show(session: &Session, login: Login) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let (account, used) = (cluster.fetch_account(&login).await?, cluster.stored_by(&login).await.ok());
    let (mut text, mut json) = describe(session, &account, used).await;
    let person = cluster.fetch_person(&login).await?;
    let source = person.profile.source.as_ref().map(|source| source.feed.to_string());
    if person.user_name() != login.as_str() {
        text += &format!("\n  user name  {}", printable(person.user_name()));
    }
    text.extend(source.iter().map(|source| format!("\n  from       {source}")));
    (json["user_name"], json["source"]) = (person.user_name().into(), source.into());
    let reached = cluster.list_reach(&Principal::User(login.clone())).await?;
    let (mut names, mut files) = (
        organisation::named(session, &reached).await,
        cluster.find_links(LinkScope::Recipient(login)).await?,
    );
    files.retain(|link| !link.is_lapsed);
    names.extend(files.iter().map(|link| format!("the file {} of {}", printable(&link.info.name), link.by)));
    json["shared_files"] =
        files.iter().map(|link| json!({ "name": link.info.name, "by": link.by.as_str() })).collect();
    json["reach"] = reached.iter().map(|found| found.id.0).collect();
    Ok(Outcome::ok(format!("{text}\n  can use    {}", names.join(", ")), json))
}

/// Links an account to a provider subject, regardless of its name there.
async fn link_subject(session: &Session, login: Login, id: String) -> exit::Result<Outcome> {
    let text = format!(
        "{login} belongs to the person with the ID {id} at the provider, who signs in with\n{}",
        invitation(session)?
    );
    let json = json!({ "login": login.as_str(), "subject": id });
    // The cluster fills in the issuer.
    let subject = Subject { issuer: String::new(), id };
    session.cluster.ask(login_slot(&login), &FindSubject { subject, login: Some(login) }).await?;
    Ok(Outcome::ok(text, json))
}

async fn list(session: &Session) -> exit::Result<Outcome> {
    let accounts = session.cluster.list_accounts().await?;
    let used = used(session, Vec::from_iter(accounts.iter().map(|account| account.login.clone()))).await;
    let used = |account: &AccountInfo| used.get(&account.login).copied();
    let mut table = Table::new(&["login", "name", "e-mail", "state", ">tenant", ">quota", "signed in"]);
    for account in &accounts {
        table.row([
            account.login.to_string(),
            account.name.clone(),
            account.email.clone(),
            state_word(account.state).to_owned(),
            account.tenant.to_string(),
            quota_text(account.quota, used(account)),
            account.signed_in.map(time).unwrap_or_default(),
        ]);
    }
    let json = accounts.iter().map(|account| account_json(account, used(account)));
    Ok(Outcome::ok(table.render(), json.collect()))
}

/// An account as text and JSON. Where a quota bounds its history, that is shown too, if it is quickly measured.
pub async fn describe(session: &Session, account: &AccountInfo, used: Option<u64>) -> (String, Value) {
    let (mut text, mut json) = (account_text(account, used), account_json(account, used));
    if account.quota.is_some()
        && let Ok(Ok(space)) =
            env::time::timeout(LEADER_ATTEMPT_TIMEOUT, session.cluster.measure_history(&account.login)).await
    {
        let total = quota_text(space.bound, Some(space.total()));
        text += &format!("\n  history    {total}, of which {} purged", size(space.hidden));
        json["history"] = json!({ "visible_bytes": space.visible, "hidden_bytes": space.hidden, "bound_bytes": space.bound });
    }
    (text, json)
}

/// The command that single sign-on users run.
fn invitation(session: &Session) -> Result<String> {
    Ok(format!("cloudsync login --sso --cluster {}", session.connection_string()?))
}

async fn create(session: &Session, new: CreateAccount, out: Option<PathBuf>) -> exit::Result<Outcome> {
    let login = new.login.clone();
    let line = session.connection_string()?;
    let mut file = None;
    if let Some(out) = out {
        // Write the file first, because account creation cannot be repeated.
        let written = session.env.disk.write_atomic(&out, format!("{line}\n").as_bytes());
        written.map_err(|e| Error::from(e).context(out.display()))?;
        file = Some(out.display().to_string());
    }
    let created = session.cluster.create_account(new).await?;
    let password =
        created.password.as_deref().map(|password| format!("\npassword: {password}")).unwrap_or_default();
    let web = created.web_address.as_deref().or(session.web_address());
    let ways = ways_to_sign_in(&login, web, file.as_deref(), &line);
    let text = format!("created {login}{password}\n{ways}");
    let alike: Vec<&str> = created.alike.iter().map(Login::as_str).collect();
    let json = json!({
        "login": login.as_str(),
        "home": created.home.0,
        "password": created.password,
        "cluster": line,
        "alike": alike,
    });
    let mut outcome = Outcome::ok(text, json);
    if !alike.is_empty() {
        outcome.warnings.push(format!(
            "{login} looks like {}, by name or address: users may confuse them",
            alike.join(", ")
        ));
    }
    Ok(outcome)
}

/// The connection string is long, so it is shown only if there is neither an address nor a file that holds it.
fn ways_to_sign_in(login: &Login, web: Option<&str>, file: Option<&str>, line: &str) -> String {
    let by_address = match web {
        Some(web) => format!("They sign in at {web}, and on a computer with: cloudsync login {web}"),
        None => {
            "They sign in to the web app, and on a computer with `cloudsync login` and its address".to_owned()
        }
    };
    match file.or(web.is_none().then_some(line)) {
        Some(cluster) => {
            format!("{by_address}\nWithout the web app: cloudsync login {login} --cluster {cluster}")
        }
        None => by_address,
    }
}

/// Runs an `admin tenant` subcommand.
pub async fn tenant(session: &Session, command: AdminTenant) -> exit::Result<Outcome> {
    match command {
        AdminTenant::Create => {
            let tenant = session.cluster.ask_root(&CreateTenant {}).await?.tenant;
            let text =
                format!("created tenant {tenant}: add users with `admin user create --tenant {tenant}`");
            Ok(Outcome::ok(text, json!({ "tenant": tenant.0 })))
        }
        AdminTenant::List => {
            let keys = session.cluster.ask_root(&ListKeys {}).await?.keys;
            let mut tenants: Vec<u32> =
                keys.iter().map(|key| key.tenant.0).filter(|tenant| *tenant > 0).collect();
            tenants.sort();
            tenants.dedup();
            let lines: Vec<String> = tenants.iter().map(|tenant| format!("tenant {tenant}")).collect();
            Ok(Outcome::ok(
                lines.join("\n"),
                tenants.iter().map(|tenant| json!({ "tenant": tenant })).collect(),
            ))
        }
    }
}

/// Shows the audit log.
pub async fn audit(session: &Session, request: AuditRequest) -> exit::Result<Outcome> {
    let (now, mut filter) = (session.env.clock.wall(), AuditFilter::default());
    filter.text = request.search.unwrap_or_default();
    filter.since = request.since.map(|since| Millis(now.0.saturating_sub(since.as_millis() as u64)));
    let is_selected = |event: &AuditEvent| {
        filter.matches(event) && request.actor.as_ref().is_none_or(|actor| event.actor.who == *actor)
    };
    let events: Vec<AuditEvent> =
        session.cluster.list_audit_events().await?.into_iter().filter(is_selected).collect();
    Ok(audit_listing(&events))
}

/// A row for each event.
pub fn audit_listing(events: &[AuditEvent]) -> Outcome {
    let mut table = Table::new(&["time", "who", "from", "what", "to", "detail"]);
    for event in events {
        let from = event.actor.from.map(|from| from.to_string()).unwrap_or_default();
        table.row([
            time(event.time),
            event.actor.who.clone(),
            from,
            event.action.clone(),
            event.target.clone(),
            event.detail.clone(),
        ]);
    }
    Outcome::ok(table.render(), events.iter().map(audit_event_json).collect())
}

/// Gives the administrator temporary read access to the session's namespace.
pub async fn break_glass(session: &Session, request: BreakGlassRequest) -> exit::Result<Outcome> {
    let namespace = session.namespace_id().await?;
    let BreakGlassRequest { reason, valid } = request;
    let valid_ms = valid.as_millis() as u64;
    session.cluster.break_glass(BreakGlass { namespace, reason, valid_ms }).await?;
    let text = format!(
        "you can read namespace id:{namespace} for {} minutes; this is recorded in the audit log",
        valid_ms / 60_000
    );
    Ok(Outcome::ok(text, json!({ "namespace": namespace.0, "valid_seconds": valid.as_secs() })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_address_replaces_the_connection_string() {
        let (ann, web) = (Login::parse("ann").unwrap(), Some("https://files.test"));
        let ways = |web, file| ways_to_sign_in(&ann, web, file, "LINE");
        assert!(ways(web, None).ends_with("cloudsync login https://files.test"));
        assert!(ways(web, Some("FILE")).ends_with("cloudsync login ann --cluster FILE"));
        assert!(ways(None, None).ends_with("cloudsync login ann --cluster LINE"));
    }
}
