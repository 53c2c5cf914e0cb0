//! Replies and errors in SCIM's form (RFC 7644, section 3.12).

use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use serde_json::{Value, json};
use types::{Error, ErrorKind};

use crate::problem::{Problem, Reason};

/// The result of a step of a request.
pub type Result<T> = std::result::Result<T, Refusal>;

/// Why a request fails.
#[derive(Debug)]
pub struct Refusal {
    /// The problem, as the API would state it.
    pub problem: Box<Problem>,
    /// The `scimType`, where RFC 7644 has one for this error.
    pub keyword: Option<&'static str>,
}

impl Refusal {
    /// For a request that can never succeed.
    pub fn invalid(keyword: &'static str, detail: impl Into<String>) -> Self {
        Self { problem: Box::new(Problem::invalid(detail)), keyword: Some(keyword) }
    }
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Self {
        Self { problem: Box::new(problem), keyword: None }
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        match error.kind() {
            ErrorKind::Exists => Self { problem: Box::new(error.into()), keyword: Some("uniqueness") },
            ErrorKind::Invalid => Self::invalid("invalidValue", error.message()),
            // The token had the right when it was last checked, so it has been revoked since.
            ErrorKind::Denied => Problem::new(Reason::SignInNeeded, error.message()).into(),
            _ => Problem::from(error).into(),
        }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let status = self.problem.status();
        let mut error = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": status.as_str(),
            "detail": self.problem.detail(),
        });
        if let Some(keyword) = self.keyword {
            error["scimType"] = keyword.into();
        }
        let mut response = reply(status, &error);
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

/// A response with SCIM's media type.
pub fn reply(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/scim+json")], body.to_string()).into_response()
}
