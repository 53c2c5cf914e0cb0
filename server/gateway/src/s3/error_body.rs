//! Completes error responses with a message and the fields that clients expect.

use bytes::Bytes;
use http::{Response, header};
use http_body_util::{BodyExt, Full};
use net::HttpBody;

use super::attributes::Unquoted;
use super::error::{FailedCondition, default_message};
use super::log::LoggedError;

/// Fixes up the library's XML: adds a message, the request id and, where relevant, the correct region to
/// errors, and unquotes one ETag.
pub async fn fix_up(answer: Response<HttpBody>, id: &str, region: &str) -> Response<HttpBody> {
    let is_error = answer.status().is_client_error() || answer.status().is_server_error();
    let is_unquoted = answer.extensions().get::<Unquoted>().is_some();
    // Leave a website's error page alone.
    let is_page = answer.headers().contains_key(header::ETAG);
    if (!is_error || is_page) && !is_unquoted {
        return answer;
    }
    let (mut head, body) = answer.into_parts();
    // The body is already in memory.
    let text = body.collect().await.map(|body| body.to_bytes()).unwrap_or_default();
    let mut text = String::from_utf8_lossy(&text).into_owned();
    if is_error {
        let code = text.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>"));
        let code = code.map_or("-", |(code, _)| code).to_owned();
        text = complete(&text, &code, head.extensions.get().copied(), (id, region));
        head.extensions.insert(LoggedError { code, size: text.len() });
    } else {
        text = text.replace("<ETag>\"", "<ETag>").replace("\"</ETag>", "</ETag>");
    }
    head.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(head, Full::new(Bytes::from(text)).map_err(|never| match never {}).boxed_unsync())
}

fn complete(
    text: &str,
    code: &str,
    condition: Option<FailedCondition>,
    (id, region): (&str, &str),
) -> String {
    let message = match text.contains("<Message>") {
        true => String::new(),
        false => format!("<Message>{}</Message>", default_message(code)),
    };
    let condition =
        condition.filter(|_| ["PreconditionFailed", "ConditionalRequestConflict"].contains(&code));
    let condition =
        condition.map_or(String::new(), |FailedCondition(name)| format!("<Condition>{name}</Condition>"));
    let is_wrong_region = code == "AuthorizationHeaderMalformed";
    let region = if is_wrong_region { format!("<Region>{region}</Region>") } else { String::new() };
    text.replace("</Error>", &format!("{message}{condition}{region}<RequestId>{id}</RequestId></Error>"))
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue, Method};

    use super::*;

    #[test]
    fn every_refusal_has_a_message() {
        for (code, want) in [
            ("SignatureDoesNotMatch", "The request signature we calculated"),
            ("NoSuchTagSet", "No such tag set"),
            ("-", "-"),
        ] {
            let text = complete(&format!("<Error><Code>{code}</Code></Error>"), code, None, ("7", "x"));
            assert!(
                text.contains(&format!("<Message>{want}"))
                    && text.ends_with("<RequestId>7</RequestId></Error>"),
                "{text}"
            );
        }
        let original = "<Error><Code>AccessDenied</Code><Message>no</Message></Error>";
        let text = complete(original, "AccessDenied", None, ("7", "x"));
        assert_eq!(text, original.replace("</Error>", "<RequestId>7</RequestId></Error>"));
    }

    #[test]
    fn a_failed_precondition_is_named() {
        for (method, headers, want) in [
            (Method::PUT, &["if-none-match"][..], Some("If-None-Match")),
            (Method::PUT, &["if-match"], Some("If-Match")),
            (Method::GET, &["if-none-match", "if-unmodified-since"], Some("If-Unmodified-Since")),
            (Method::PUT, &["x-amz-copy-source-if-none-match"], Some("x-amz-copy-source-If-None-Match")),
            (Method::PUT, &[], None),
        ] {
            let header = |name: &&'static str| (HeaderName::from_static(name), HeaderValue::from_static("*"));
            let condition = FailedCondition::of(&method, &headers.iter().map(header).collect());
            assert_eq!(condition, want.map(FailedCondition), "{headers:?}");
            let text = complete("<Error></Error>", "PreconditionFailed", condition, ("7", "x"));
            assert_eq!(text.contains("<Condition>"), want.is_some());
        }
    }
}
