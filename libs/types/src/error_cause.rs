//! The finer causes of errors. Unlike [`crate::ErrorCode`], which programs may match exhaustively, this list grows.

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $number:literal,)*) => {
        /// Why a request failed, beyond its kind and code. A build treats an unknown number as no cause.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        #[repr(u32)]
        pub enum ErrorCause { $($(#[$doc])* $name = $number,)* }

        impl ErrorCause {
            /// The cause with this number; `None` for one from a newer build.
            pub fn from_number(number: u32) -> Option<Self> {
                match number {
                    $($number => Some(Self::$name),)*
                    _ => None,
                }
            }
        }
    };
}

// The numbers are part of the wire format, and lie above those of the codes: never change or reuse one.
causes! {
    /// The node does not know the request, and has done nothing. An older request may serve instead.
    UnknownMethod = 100,
    /// The directory or bucket of a backup or archive has no room.
    StoreIsFull = 101,
    /// A rule of the organisation forbids it.
    AgainstRules = 102,
}

impl ErrorCause {
    /// The serialized value.
    pub fn number(self) -> u32 {
        self as u32
    }
}
