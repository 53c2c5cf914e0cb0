//! Converts Object Lock settings to and from headers and documents.

use proto::objects::Lock;
use s3s::dto::*;
use s3s::{S3Error, S3ErrorCode, S3Result, s3_error};
use types::Millis;
use types::limits::DAY_MS;

use super::convert;
use super::rules::Rules;
use super::settings::{self, name};

/// The status of an active legal hold.
pub const ON: &str = "ON";
/// Bucket managers can bypass the lock.
const GOVERNANCE: &str = "GOVERNANCE";
/// The version cannot be deleted before its date.
const COMPLIANCE: &str = "COMPLIANCE";
const DAYS_PER_YEAR: u64 = 365;

/// The lock requested in an upload's headers.
pub fn from_headers(mode: Option<&str>, until: Option<&Timestamp>, hold: Option<&str>) -> S3Result<Lock> {
    let is_held = match hold {
        None | Some("OFF") => false,
        Some(ON) => true,
        Some(_) => return Err(s3_error!(InvalidArgument, "a legal hold must be ON or OFF")),
    };
    match (mode, until) {
        (None, None) => Ok(Lock { is_held, ..Lock::default() }),
        (Some(mode), Some(until)) => Ok(Lock { is_held, ..retention(mode, until)? }),
        _ => Err(s3_error!(InvalidArgument, "a lock requires both a mode and a retain-until date")),
    }
}

/// Builds a lock from a mode and a date.
pub fn retention(mode: &str, until: &Timestamp) -> S3Result<Lock> {
    let is_soft = match mode {
        GOVERNANCE => true,
        COMPLIANCE => false,
        _ => return Err(s3_error!(MalformedXML, "the mode must be GOVERNANCE or COMPLIANCE")),
    };
    Ok(Lock { until: convert::millis(until), is_soft, is_held: false })
}

/// The bucket's default lock.
pub fn bucket_default(rules: &Rules, now: Millis) -> S3Result<Lock> {
    let kept: Option<ObjectLockConfiguration> = settings::read(&rules.objects, name::RETENTION)?;
    let retention = kept.and_then(|kept| kept.rule).and_then(|rule| rule.default_retention);
    let Some(DefaultRetention { days, mode, years }) = retention else { return Ok(Lock::default()) };
    let days = days.unwrap_or_default() as u64 + years.unwrap_or_default() as u64 * DAYS_PER_YEAR;
    let is_soft = mode.is_some_and(|mode| mode.as_str() == GOVERNANCE);
    Ok(Lock { until: now.plus(days * DAY_MS), is_soft, is_held: false })
}

/// Validates a default retention: a mode, and either days or years.
pub fn check_default(rule: &ObjectLockRule) -> S3Result<()> {
    let Some(DefaultRetention { days, mode, years }) = &rule.default_retention else {
        return Err(s3_error!(MalformedXML, "a rule must have a default retention"));
    };
    let is_known = mode.as_ref().is_some_and(|mode| [GOVERNANCE, COMPLIANCE].contains(&mode.as_str()));
    match (days, years) {
        _ if !is_known => Err(s3_error!(MalformedXML, "the mode must be GOVERNANCE or COMPLIANCE")),
        (Some(1..=36_500), None) | (None, Some(1..=100)) => Ok(()),
        (Some(_), None) | (None, Some(_)) => {
            let mut error = S3Error::new(S3ErrorCode::Custom("InvalidRetentionPeriod".into()));
            error.set_message("Default retention period must be a positive integer value.");
            error.set_status_code(http::StatusCode::BAD_REQUEST);
            Err(error)
        }
        _ => Err(s3_error!(MalformedXML, "specify days or years, not both")),
    }
}

/// The name of a lock's mode.
pub fn mode(lock: Lock) -> &'static str {
    if lock.is_soft { GOVERNANCE } else { COMPLIANCE }
}

/// Converts a lock to header values, omitting unset ones.
#[allow(clippy::type_complexity, reason = "three headers")]
pub fn headers(lock: Lock) -> (Option<ObjectLockMode>, Option<Timestamp>, Option<ObjectLockLegalHoldStatus>) {
    let is_set = lock.until != Millis(0);
    (
        is_set.then(|| ObjectLockMode::from(mode(lock).to_owned())),
        is_set.then(|| convert::time(lock.until)),
        lock.is_held.then(|| ObjectLockLegalHoldStatus::from(ON.to_owned())),
    )
}
