//! `LOCK` and `UNLOCK`.

use api::extension::{Problem, Reason, Result};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use proto::locks::{FileLock, LockKind, LockOp, LockTerms, LockToken, PROGRAM_LOCK_MS_MAX};
use proto::namespace::Op;
use types::ErrorKind;

use crate::address;
use crate::content::create_empty;
use crate::if_header::{read_token, token_text};
use crate::properties::active_lock;
use crate::request::{DavRequest, DavTarget, changed};
use crate::xml::{self, XmlElement};

/// Takes a lock or, without a body, refreshes one. A missing file is created empty.
pub async fn lock(request: &DavRequest, target: DavTarget, body: Body) -> Result<Response> {
    let wish = XmlElement::read(body, "d:lockinfo").await?;
    request.check(&target).await?;
    let (time_ms, env) =
        (read_timeout(request.header("timeout").unwrap_or_default()), &request.app.config.env);
    let Some(wish) = wish else { return refresh(request, &target, time_ms).await };
    let terms = LockTerms {
        token: LockToken(env.random.bytes()),
        kind: LockKind::Program,
        is_exclusive: wish.find("d:lockscope/d:shared").is_none(),
        is_deep: request.header("depth") != Some("0"),
        owner: wish.find("d:owner").map(XmlElement::to_fragment).unwrap_or_default(),
    };
    if target.found.is_none() {
        create_empty(request, &target).await?;
    }
    request
        .drive
        .apply(Op::Lock { path: target.path.clone(), op: LockOp::Take(terms.clone(), time_ms) })
        .await?;
    let (token, now) = (format!("<{}>", token_text(terms.token)), env.clock.wall());
    let lock = FileLock { terms, holder: request.author(), taken: now, expires: now };
    let status = if target.found.is_some() { StatusCode::OK } else { StatusCode::CREATED };
    Ok((status, [("lock-token", token)], discovery(request, &target.href, lock, time_ms)).into_response())
}

async fn refresh(request: &DavRequest, target: &DavTarget, time_ms: u64) -> Result<Response> {
    let mut locks = request.covering(target).await?.into_iter();
    let submitted = locks.find(|(_, lock)| request.tokens.contains(&lock.terms.token));
    let (path, lock) = submitted.ok_or_else(|| changed(&target.path))?;
    let href = format!("{}{}", target.top, address::encode(&path));
    match request.drive.apply(Op::Lock { path, op: LockOp::Refresh(lock.terms.token, time_ms) }).await {
        Err(e) if e.kind() == ErrorKind::NotFound => Err(changed(&target.path)),
        done => Ok(done.map(|_| discovery(request, &href, lock, time_ms))?),
    }
}

fn discovery(request: &DavRequest, href: &str, lock: FileLock, time_ms: u64) -> Response {
    let now = request.app.config.env.clock.wall();
    let lock = active_lock(href, &FileLock { expires: now.plus(time_ms), ..lock }, now);
    xml::document("d:prop", &format!("<d:lockdiscovery>{lock}</d:lockdiscovery>"))
}

/// The first of the times that a client suggests, within our limit.
fn read_timeout(text: &str) -> u64 {
    let first = text.split(',').next().unwrap_or_default().trim().to_ascii_lowercase();
    let seconds = first.strip_prefix("second-").and_then(|seconds| seconds.parse::<u64>().ok());
    seconds.filter(|seconds| *seconds > 0).unwrap_or(u64::MAX).saturating_mul(1000).min(PROGRAM_LOCK_MS_MAX)
}

pub async fn unlock(request: &DavRequest, target: DavTarget) -> Result<Response> {
    let text =
        request.header("lock-token").ok_or_else(|| Problem::invalid("the Lock-Token header is missing"))?;
    let ended = || Problem::new(Reason::Conflict, format!("{} does not have this lock", target.path));
    let token = read_token(text.trim_matches(['<', '>'])).ok_or_else(ended)?;
    match request.drive.apply(Op::Lock { path: target.path.clone(), op: LockOp::Release(token) }).await {
        Err(e) if e.kind() == ErrorKind::NotFound => Err(ended()),
        done => Ok(done.map(|_| StatusCode::NO_CONTENT.into_response())?),
    }
}
