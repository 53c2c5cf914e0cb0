//! Machine-readable error codes, which distinguish errors of the same kind.

mod released;

pub(crate) use released::released_code;

/// A condition that a caller handles or an external API names. Errors meant only for humans have no code.
///
/// The numbers are part of the wire and row formats: never change or reuse one. A build treats an unknown
/// number as no code. The list is closed: a new condition is an [`ErrorCause`](crate::ErrorCause).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u32)]
pub enum ErrorCode {
    /// No object has this key.
    NoObject = 1,
    /// The object exists, but the version does not.
    NoVersion = 2,
    /// The multipart upload was completed, aborted or never started.
    NoUpload = 3,
    /// A part listed for completion is missing or does not match.
    NoPart = 4,
    /// A part other than the last is below the minimum size.
    PartIsSmall = 5,
    /// The object fails the request's precondition.
    ConditionFailed = 6,
    /// A version may not be removed yet.
    ObjectIsLocked = 7,
    /// The append offset is not the end of the object.
    NotAtEnd = 8,
    /// The bucket already exists and belongs to the caller.
    BucketIsYours = 9,
    /// The receipts are so old that their chunks may have been garbage-collected: upload them again.
    ReceiptIsOld = 10,
    /// A slot has exhausted its quota lease; other slots may have quota left.
    AllotmentIsShort = 11,
    /// The write would exceed a quota.
    NoRoom = 12,
    /// The session token is stale: get a new one and retry.
    SignInAgain = 13,
    /// The login name or password is wrong.
    WrongPassword = 14,
    /// The password is correct, but the account also requires a one-time code.
    CodeNeeded = 15,
    /// A peer rejects this process's certificate, regardless of the user it acts for.
    CertificateRefused = 16,
    /// A file lock stands in the way.
    FileIsLocked = 17,
    /// An index partition does not serve a chunk's slot: find its partition in a newer map.
    ChunkIsElsewhere = 18,
}

impl ErrorCode {
    /// All codes, by number.
    pub const ALL: [Self; 18] = [
        Self::NoObject,
        Self::NoVersion,
        Self::NoUpload,
        Self::NoPart,
        Self::PartIsSmall,
        Self::ConditionFailed,
        Self::ObjectIsLocked,
        Self::NotAtEnd,
        Self::BucketIsYours,
        Self::ReceiptIsOld,
        Self::AllotmentIsShort,
        Self::NoRoom,
        Self::SignInAgain,
        Self::WrongPassword,
        Self::CodeNeeded,
        Self::CertificateRefused,
        Self::FileIsLocked,
        Self::ChunkIsElsewhere,
    ];

    /// The serialized value; never 0.
    pub fn number(self) -> u32 {
        self as u32
    }

    /// The code with this number; `None` if there is none.
    pub fn from_number(number: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|code| code.number() == number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_frozen() {
        let lines = ErrorCode::ALL.map(|code| format!("{} {code:?}", code.number()));
        let frozen = [
            "1 NoObject",
            "2 NoVersion",
            "3 NoUpload",
            "4 NoPart",
            "5 PartIsSmall",
            "6 ConditionFailed",
            "7 ObjectIsLocked",
            "8 NotAtEnd",
            "9 BucketIsYours",
            "10 ReceiptIsOld",
            "11 AllotmentIsShort",
            "12 NoRoom",
            "13 SignInAgain",
            "14 WrongPassword",
            "15 CodeNeeded",
            "16 CertificateRefused",
            "17 FileIsLocked",
            "18 ChunkIsElsewhere",
        ];
        assert_eq!(lines, frozen);
    }

    #[test]
    fn unknown_numbers_have_no_code() {
        for code in ErrorCode::ALL {
            assert_eq!(ErrorCode::from_number(code.number()), Some(code));
        }
        assert_eq!([0, 19, u32::MAX].map(ErrorCode::from_number), [None; 3]);
    }
}
