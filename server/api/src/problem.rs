//! Error responses: problem documents (RFC 9457) with a machine-readable code.

use axum::Json;
use axum::response::{IntoResponse, Response};
use client::drive::reword;
use http::{HeaderValue, StatusCode, header};
use serde::Serialize;
use types::{Advice, Error, ErrorCause, ErrorCode, ErrorKind, ErrorReason, Path, reason};
use utoipa::ToSchema;

/// A handler's result.
pub type Result<T, E = Problem> = std::result::Result<T, E>;

/// A stable, machine-readable error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The caller is not signed in, or the session has ended.
    SignInNeeded,
    /// The name or the password is wrong, or the account is disabled.
    WrongPassword,
    /// The account also requires a one-time code.
    CodeNeeded,
    /// Permission denied.
    Denied,
    /// The resource does not exist.
    NotFound,
    /// The name is already taken.
    Exists,
    /// A concurrent change came first.
    Conflict,
    /// A precondition failed.
    Changed,
    /// The request can never succeed as it stands.
    Invalid,
    /// The request exceeds a size limit.
    TooLarge,
    /// A quota would be exceeded.
    NoRoom,
    /// Too many requests; try again.
    Busy,
    /// A required component is unavailable; try again.
    Unavailable,
    /// The person was invited by somebody else and has not confirmed their address.
    Unconfirmed,
    /// An internal server error.
    Internal,
    /// A file lock stands in the way.
    Locked,
}

impl Reason {
    fn status(self) -> StatusCode {
        match self {
            Self::SignInNeeded | Self::WrongPassword | Self::CodeNeeded => StatusCode::UNAUTHORIZED,
            Self::Denied => StatusCode::FORBIDDEN,
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::Exists | Self::Conflict | Self::Unconfirmed => StatusCode::CONFLICT,
            Self::Changed => StatusCode::PRECONDITION_FAILED,
            Self::Locked => StatusCode::LOCKED,
            Self::Invalid => StatusCode::BAD_REQUEST,
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::NoRoom => StatusCode::INSUFFICIENT_STORAGE,
            Self::Busy | Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Self::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::SignInNeeded => "Sign in first",
            Self::WrongPassword => "Wrong name or password",
            Self::CodeNeeded => "A code is needed",
            Self::Denied => "Not allowed",
            Self::NotFound => "Not found",
            Self::Exists => "Already exists",
            Self::Conflict => "Conflicting change",
            Self::Changed => "Changed in the meantime",
            Self::Locked => "Locked",
            Self::Invalid => "Invalid request",
            Self::TooLarge => "Too large",
            Self::NoRoom => "Not enough storage",
            Self::Busy => "Busy",
            Self::Unavailable => "Not available at the moment",
            Self::Unconfirmed => "Not confirmed yet",
            Self::Internal => "Internal error",
        }
    }
}

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Problem {
    /// Always `about:blank`; the code identifies the problem.
    #[serde(rename = "type")]
    kind: &'static str,
    title: &'static str,
    status: u16,
    code: Reason,
    /// A human-readable description and remedy.
    detail: String,
    /// A finer cause than the code, for words of your own: its `id`, and values such as `path` or `who`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, value_type = Option<std::collections::BTreeMap<String, String>>)]
    reason: Option<Box<ErrorReason>>,
    /// When to try again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    retry_after_ms: Option<u64>,
    /// For a file that is shared with you by itself, the token of the link that opens it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, value_type = Option<String>)]
    link: Option<Box<str>>,
    /// With `exists` and `changed`, the ETag of the file that stands in an upload's way.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, value_type = Option<String>)]
    etag: Option<Box<str>>,
    /// With `denied`: you no longer reach this shared folder, or not by the access that an anchor was made under.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    is_access_ended: Option<bool>,
}

impl Problem {
    /// The detail says what happened and what to do.
    pub fn new(code: Reason, detail: impl Into<String>) -> Self {
        let (title, status) = (code.title(), code.status().as_u16());
        Self {
            kind: "about:blank",
            title,
            status,
            code,
            detail: detail.into(),
            reason: None,
            retry_after_ms: None,
            link: None,
            etag: None,
            is_access_ended: None,
        }
    }

    /// An error's message and reason under another code than its own.
    pub fn recoded(code: Reason, error: &Error) -> Self {
        Self::new(code, error.message()).because(error.reason().cloned())
    }

    /// Nothing is at this path.
    pub fn missing(path: &impl std::fmt::Display) -> Self {
        Error::missing(path).into()
    }

    /// For a request that can never succeed.
    pub fn invalid(detail: impl Into<String>) -> Self {
        Self::new(Reason::Invalid, detail)
    }

    /// For something that does not exist.
    pub fn not_found(detail: impl Into<String>) -> Self {
        Self::new(Reason::NotFound, detail)
    }

    /// For a caller without a valid session.
    pub fn sign_in() -> Self {
        Self::new(Reason::SignInNeeded, "sign in to see this")
    }

    /// For a session that was refused for this reason. Only a rule that the person can meet is named.
    pub fn signed_out(why: Option<&ErrorReason>) -> Self {
        Self::sign_in().because(why.filter(|why| **why == reason::codes_required()).cloned())
    }

    /// What a link's guest is told instead, where the details would reveal figures or people.
    pub fn for_guest(code: Reason) -> Option<Self> {
        let full = "this folder's owner has no room for it: tell the sender of this link";
        let locked = "somebody has locked this: try again later, or tell the sender of this link";
        match code {
            Reason::NoRoom => Some(Self::new(code, full).because(reason::link_owner_full())),
            Reason::Locked => Some(Self::new(code, locked)),
            _ => None,
        }
    }

    /// Lets the web app explain it in its user's language.
    pub fn because(self, reason: impl Into<Option<ErrorReason>>) -> Self {
        Self { reason: reason.into().map(Box::new), ..self }
    }

    /// Names the link that leads to what was asked for.
    pub fn with_link(self, token: String) -> Self {
        Self { link: Some(token.into_boxed_str()), ..self }
    }

    /// Names the content that a caller would have to replace.
    pub fn with_etag(self, etag: Option<String>) -> Self {
        Self { etag: etag.map(String::into_boxed_str), ..self }
    }

    /// Uses a more specific status than the code's own.
    pub fn with_status(self, status: StatusCode) -> Self {
        Self { status: status.as_u16(), ..self }
    }

    /// Names a path as the request did, instead of as its shared folder does.
    pub fn naming(self, inner: &Path, path: &Path) -> Self {
        let error = Error::invalid(self.detail.as_str()).because(self.reason.as_deref().cloned());
        let named = reword(error, inner, path);
        Self { detail: named.message().to_owned(), ..self }.because(named.reason().cloned())
    }

    /// What a program reacts to.
    pub fn code(&self) -> Reason {
        self.code
    }

    /// Whether the caller does not reach a shared folder at all.
    pub fn is_access_ended(&self) -> bool {
        self.is_access_ended.is_some()
    }

    /// That of the HTTP response.
    pub fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// The sentence for people.
    pub fn detail(&self) -> &str {
        &self.detail
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let specific = match error.code() {
            Some(ErrorCode::NoRoom) => Some(Reason::NoRoom),
            Some(ErrorCode::FileIsLocked) => Some(Reason::Locked),
            Some(ErrorCode::WrongPassword) => Some(Reason::WrongPassword),
            Some(ErrorCode::CodeNeeded) => Some(Reason::CodeNeeded),
            _ => None,
        };
        let code = specific.unwrap_or(match error.kind() {
            ErrorKind::NotFound => Reason::NotFound,
            ErrorKind::Exists => Reason::Exists,
            ErrorKind::Conflict => Reason::Conflict,
            ErrorKind::Denied => Reason::Denied,
            ErrorKind::Invalid => Reason::Invalid,
            ErrorKind::Busy => Reason::Busy,
            ErrorKind::Unavailable | ErrorKind::StaleEpoch => Reason::Unavailable,
            ErrorKind::Corrupt | ErrorKind::Internal => Reason::Internal,
        });
        let retry_after_ms = match error.advice() {
            Advice::Retry(ms) => Some(ms),
            Advice::RefreshMap => Some(100),
            Advice::AskUser | Advice::GiveUp => None,
        };
        let is_access_ended = (error.finer_cause() == Some(ErrorCause::AccessEnded)).then_some(true);
        Self { retry_after_ms, is_access_ended, ..Self::recoded(code, &error) }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = self.status();
        let retry = self.retry_after_ms.map(|ms| HeaderValue::from(ms.div_ceil(1000).max(1)));
        let code = self.code;
        let mut response = (status, Json(&self)).into_response();
        if let Some(reason) = self.reason.as_deref() {
            response.extensions_mut().insert(reason.clone());
        }
        response.extensions_mut().insert(self);
        response.extensions_mut().insert(code);
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        retry.map(|retry| headers.insert(header::RETRY_AFTER, retry));
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_tells_a_program_how_to_react() {
        for (error, code, status) in [
            (Error::not_found("no such file"), "not_found", 404),
            (Error::conflict("changed"), "conflict", 409),
            (Error::conflict("full").with_code(ErrorCode::NoRoom), "no_room", 507),
            (Error::denied("no").with_code(ErrorCode::WrongPassword), "wrong_password", 401),
            (Error::conflict("more").with_code(ErrorCode::CodeNeeded), "code_needed", 401),
            (Error::busy("full", 5000), "busy", 503),
            (Error::stale_epoch("old map"), "unavailable", 503),
        ] {
            let json = serde_json::to_value(Problem::from(error)).unwrap();
            assert_eq!((json["code"].as_str(), json["status"].as_u64()), (Some(code), Some(status)));
        }
        assert!(Problem::from(Error::denied("no").with_cause(ErrorCause::AccessEnded)).is_access_ended());
        assert!(!Problem::from(Error::denied("no")).is_access_ended());
        let response = Problem::from(Error::busy("full", 5001)).into_response();
        assert_eq!(response.headers()[header::RETRY_AFTER], "6");
        assert_eq!(response.headers()[header::CONTENT_TYPE], "application/problem+json");
    }

    #[test]
    fn a_reason_names_the_path_of_the_request() {
        let (inner, path) = (Path::parse("/a b").unwrap(), Path::parse("/Team/a b").unwrap());
        let json = serde_json::to_value(Problem::missing(&inner).naming(&inner, &path)).unwrap();
        assert_eq!(json["reason"], serde_json::json!({ "id": "missing", "path": "/Team/a b" }));
        assert_eq!(json["detail"], "/Team/a b does not exist");
        assert_eq!(serde_json::to_value(Problem::invalid("no")).unwrap().get("reason"), None);
    }
}
