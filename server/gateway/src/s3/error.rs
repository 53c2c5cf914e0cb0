//! Maps cluster errors to S3 errors.

use http::{HeaderMap, Method, StatusCode};
use s3s::{S3Error, S3ErrorCode};
use types::{Error, ErrorCode, ErrorKind};

/// Maps by error code if S3 has an equivalent, and otherwise by kind.
pub fn to_s3_error(error: Error) -> S3Error {
    let named = error.code().and_then(name_of);
    let code = named.unwrap_or_else(|| match error.kind() {
        ErrorKind::NotFound => S3ErrorCode::NoSuchBucket,
        ErrorKind::Exists => S3ErrorCode::BucketAlreadyExists,
        ErrorKind::Denied => S3ErrorCode::AccessDenied,
        ErrorKind::Invalid => S3ErrorCode::InvalidArgument,
        ErrorKind::Conflict => S3ErrorCode::OperationAborted,
        ErrorKind::Busy => S3ErrorCode::SlowDown,
        ErrorKind::Unavailable | ErrorKind::StaleEpoch => S3ErrorCode::ServiceUnavailable,
        ErrorKind::Corrupt | ErrorKind::Internal => S3ErrorCode::InternalError,
    });
    S3Error::with_message(code, error.message().to_owned())
}

fn name_of(code: ErrorCode) -> Option<S3ErrorCode> {
    Some(match code {
        ErrorCode::NoObject => S3ErrorCode::NoSuchKey,
        ErrorCode::NoVersion => S3ErrorCode::NoSuchVersion,
        ErrorCode::NoUpload => S3ErrorCode::NoSuchUpload,
        ErrorCode::NoPart => S3ErrorCode::InvalidPart,
        ErrorCode::PartIsSmall => S3ErrorCode::EntityTooSmall,
        ErrorCode::ConditionFailed => S3ErrorCode::PreconditionFailed,
        ErrorCode::ObjectIsLocked | ErrorCode::FileIsLocked => S3ErrorCode::AccessDenied,
        ErrorCode::NotAtEnd => S3ErrorCode::InvalidRequest,
        ErrorCode::BucketIsYours => S3ErrorCode::BucketAlreadyOwnedByYou,
        // This makes clients resend the whole request, which is what is needed.
        ErrorCode::ReceiptIsOld => S3ErrorCode::SlowDown,
        _ => return None,
    })
}

/// Precondition names, as headers and as spelled in errors.
const CONDITIONS: [(&str, &str); 8] = [
    ("if-match", "If-Match"),
    ("if-unmodified-since", "If-Unmodified-Since"),
    ("if-none-match", "If-None-Match"),
    ("if-modified-since", "If-Modified-Since"),
    ("x-amz-copy-source-if-match", "x-amz-copy-source-If-Match"),
    ("x-amz-copy-source-if-unmodified-since", "x-amz-copy-source-If-Unmodified-Since"),
    ("x-amz-copy-source-if-none-match", "x-amz-copy-source-If-None-Match"),
    ("x-amz-copy-source-if-modified-since", "x-amz-copy-source-If-Modified-Since"),
];

/// The precondition to name in an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailedCondition(pub &'static str);

impl FailedCondition {
    /// The request's first precondition. On reads, negated ones produce 304 instead.
    pub fn of(method: &Method, headers: &HeaderMap) -> Option<Self> {
        let reads = [Method::GET, Method::HEAD].contains(method);
        let mut known = CONDITIONS
            .iter()
            .filter(|(_, name)| !(reads && matches!(*name, "If-None-Match" | "If-Modified-Since")));
        known.find(|(header, _)| headers.contains_key(*header)).map(|(_, name)| Self(name))
    }
}

/// Builds an error whose code the library does not define.
pub fn custom_error(code: &'static str, status: StatusCode, message: impl Into<String>) -> S3Error {
    let mut error = S3Error::with_message(S3ErrorCode::Custom(code.into()), message.into());
    error.set_status_code(status);
    error
}

/// The default message for an error code. Clients expect one.
pub fn default_message(code: &str) -> String {
    let known = match code {
        "AccessDenied" => "Access Denied",
        "BucketNotEmpty" => "The bucket you tried to delete is not empty",
        "EntityTooLarge" => "Your proposed upload exceeds the maximum allowed size",
        "InvalidAccessKeyId" => "The AWS Access Key Id you provided does not exist in our records.",
        "InvalidPart" => {
            "One or more of the specified parts could not be found, or its entity tag does not match."
        }
        "InvalidPartOrder" => "The list of parts was not in ascending order.",
        "InvalidRange" => "The requested range is not satisfiable",
        "MalformedXML" => {
            "The XML you provided was not well-formed or did not validate against our published schema"
        }
        "MethodNotAllowed" => "The specified method is not allowed against this resource.",
        "NoSuchBucketPolicy" => "The bucket policy does not exist",
        "NoSuchKey" => "The specified key does not exist.",
        "NoSuchUpload" => {
            "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed."
        }
        "PreconditionFailed" => "At least one of the pre-conditions you specified did not hold",
        "SignatureDoesNotMatch" => {
            "The request signature we calculated does not match the signature you provided. Check your key and signing method."
        }
        _ => return humanize(code),
    };
    known.to_owned()
}

/// Turns `NoSuchTagSet` into `No such tag set`.
fn humanize(code: &str) -> String {
    let mut text = String::new();
    for letter in code.chars() {
        match letter.is_ascii_uppercase() && !text.is_empty() {
            true => text.extend([' ', letter.to_ascii_lowercase()]),
            false => text.push(letter),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_the_codes_that_clients_expect() {
        for (error, want) in [
            (Error::not_found("in any words").with_code(ErrorCode::NoObject), "NoSuchKey"),
            (Error::not_found("there is no object of this key"), "NoSuchBucket"),
            (Error::not_found("namespace 5 was deleted"), "NoSuchBucket"),
            (Error::exists("you have it").with_code(ErrorCode::BucketIsYours), "BucketAlreadyOwnedByYou"),
            (Error::exists("somebody has it"), "BucketAlreadyExists"),
            (Error::denied("no"), "AccessDenied"),
            (Error::conflict("it is another").with_code(ErrorCode::ConditionFailed), "PreconditionFailed"),
            (Error::unavailable("no quorum"), "ServiceUnavailable"),
        ] {
            assert_eq!(to_s3_error(error).code().as_str(), want);
        }
    }
}
