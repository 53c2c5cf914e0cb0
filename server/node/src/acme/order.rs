//! One order of a certificate (RFC 8555), proved by TLS-ALPN-01.

use std::sync::Arc;

use instant_acme::{
    Account, AuthorizationStatus, ChallengeType, Identifier, NewAccount, NewOrder, Order, OrderStatus,
};
use net::{HttpCertificate, Web};
use proto::acme::AcmeState;
use types::{Error, Millis, Result, printable};

use super::record::Record;
use super::transport::Transport;
use crate::limits::{
    ACME_BACKOFF_MS, ACME_CHECK_PERIOD_MIN, ACME_POLL_COUNT_MAX, ACME_PROBLEM_LENGTH_MAX,
    ACME_RETRY_AFTER_MAX_MS,
};

/// Orders, and leaves the certificate or the reason for having none in the record.
pub async fn renew(mut record: Record<'_>, web: Arc<dyn Web>, email: &str) -> Result<AcmeState> {
    let transport = Transport::new(web);
    let (outcome, now) = (Box::pin(order(&mut record, &transport, email)).await, record.now());
    let state = &mut record.state;
    let due = match outcome {
        Ok((chain, key, expires)) => {
            (state.chain, record.secrets.key, state.expires) = (chain, key, expires);
            (state.failure_count, state.problem) = (0, String::new());
            now.plus(expires.since(now) / 3 * 2)
        }
        Err(e) => {
            state.failure_count += 1;
            state.problem = printable(e.message()).chars().take(ACME_PROBLEM_LENGTH_MAX).collect();
            now.plus(backoff_ms(state.failure_count, transport.retry_after_ms()))
        }
    };
    record.release(due).await
}

fn backoff_ms(failure_count: u32, asked_ms: u64) -> u64 {
    let own = ACME_BACKOFF_MS.start().saturating_mul(2u64.saturating_pow(failure_count - 1));
    own.min(*ACME_BACKOFF_MS.end()).max(asked_ms.min(ACME_RETRY_AFTER_MAX_MS))
}

/// Returns the chain, its key and its expiry.
async fn order(
    record: &mut Record<'_>,
    transport: &Transport,
    email: &str,
) -> Result<(String, String, Millis)> {
    let account = account(record, transport, email).await?;
    let names = Vec::from_iter(record.state.subject.names.iter().cloned().map(Identifier::Dns));
    let ordered = account.new_order(&NewOrder::new(&names)).await;
    if ordered.as_ref().is_err_and(has_lost_account) {
        record.secrets.account.clear();
    }
    let mut order = ordered.map_err(refused)?;
    prove(record, &mut order).await?;
    let key = order.finalize().await.map_err(refused)?;
    for _ in 0..ACME_POLL_COUNT_MAX {
        if let Some(chain) = order.certificate().await.map_err(refused)? {
            let expires = HttpCertificate::new(&record.cluster.env, &chain, &key)?.expires();
            let expired =
                || Error::invalid("the new certificate has expired already: check the nodes' clocks");
            return Ok((chain, key, expires.filter(|it| *it > record.now()).ok_or_else(expired)?));
        }
        pause(record).await?;
    }
    Err(Error::unavailable("the authority has not issued it in time"))
}

async fn account(record: &mut Record<'_>, transport: &Transport, email: &str) -> Result<Account> {
    let builder = Account::builder_with_http(Box::new(transport.clone()));
    if let Ok(credentials) = serde_json::from_str(&record.secrets.account) {
        return builder.from_credentials(credentials).await.map_err(refused);
    }
    let address = format!("mailto:{email}");
    let contact = Vec::from_iter((!email.is_empty()).then_some(address.as_str()));
    let new = NewAccount { contact: &contact, terms_of_service_agreed: true, only_return_existing: false };
    let directory = record.state.subject.directory.clone();
    let (account, credentials) = builder.create(&new, directory, None).await.map_err(refused)?;
    record.secrets.account =
        serde_json::to_string(&credentials).map_err(|e| Error::internal(e.to_string()))?;
    record.save().await?;
    Ok(account)
}

/// Publishes each challenge for all nodes before the authority is asked to try it, and waits for the verdicts.
async fn prove(record: &mut Record<'_>, order: &mut Order) -> Result<()> {
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization.map_err(refused)?;
        if authorization.status != AuthorizationStatus::Pending {
            continue;
        }
        let name = authorization.identifier().to_string();
        let unable = || Error::invalid(format!("the authority does not offer TLS-ALPN-01 for {name}"));
        let mut challenge = authorization.challenge(ChallengeType::TlsAlpn01).ok_or_else(unable)?;
        let digest =
            challenge.key_authorization().digest().as_ref().try_into().expect("SHA-256 has 32 bytes");
        record.state.challenges.push((name, digest));
        record.save().await?;
        challenge.set_ready().await.map_err(refused)?;
    }
    for _ in 0..ACME_POLL_COUNT_MAX {
        match order.refresh().await.map_err(refused)?.status {
            OrderStatus::Pending => pause(record).await?,
            OrderStatus::Ready => return Ok(()),
            _ => return Err(why_invalid(order).await),
        }
    }
    Err(Error::unavailable("the authority has not checked the names in time"))
}

async fn why_invalid(order: &mut Order) -> Error {
    let mut authorizations = order.authorizations();
    while let Some(Ok(mut authorization)) = authorizations.next().await {
        let Ok(state) = authorization.refresh().await else { continue };
        if let Some(problem) = state.challenges.iter().find_map(|challenge| challenge.error.as_ref()) {
            return Error::denied(format!(
                "port 443 of {} must lead to these nodes, without a proxy that ends TLS; the authority says: {}",
                state.identifier(),
                problem.detail.as_deref().unwrap_or("nothing more")
            ));
        }
    }
    Error::denied("the authority has ended the order without a reason")
}

async fn pause(record: &mut Record<'_>) -> Result<()> {
    env::time::sleep(ACME_CHECK_PERIOD_MIN).await;
    record.save().await
}

/// The authority has forgotten or deactivated it.
fn has_lost_account(error: &instant_acme::Error) -> bool {
    let instant_acme::Error::Api(problem) = error else { return false };
    problem
        .r#type
        .as_deref()
        .is_some_and(|it| it.ends_with(":accountDoesNotExist") || it.ends_with(":unauthorized"))
}

fn refused(error: instant_acme::Error) -> Error {
    match error {
        instant_acme::Error::Api(problem) => Error::denied(format!(
            "the authority refuses: {}",
            problem.detail.or(problem.r#type).unwrap_or_default()
        )),
        instant_acme::Error::Json(_) => Error::invalid("the answer is not ACME: check `acme.directory`"),
        other => Error::unavailable(format!("the authority cannot be used: {other}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_doubles_and_obeys_the_authority() {
        let minutes = |count, asked: u64| backoff_ms(count, asked.saturating_mul(60_000)) / 60_000;
        assert_eq!([1, 2, 3, 4, 5, 1000].map(|count| minutes(count, 0)), [1, 2, 4, 8, 16, 6 * 60]);
        assert_eq!([minutes(1, 180), minutes(1, u64::MAX)], [180, 24 * 60]);
    }
}
