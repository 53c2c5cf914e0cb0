//! The finer causes of errors.

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $number:literal,)*) => {
        /// Why a request failed, beyond its kind and code. A build treats an unknown number as no cause.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        #[repr(u32)]
        pub enum ErrorCause { $($(#[$doc])* $name = $number,)* }

        impl ErrorCause {
            /// The cause with this number; `None` if there is none.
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
    /// The directory or bucket of a backup or archive has no room.
    StoreIsFull = 101,
    /// A rule of the organisation forbids it.
    AgainstRules = 102,
    /// The other program speaks another protocol, so nothing works until one of the two is replaced.
    OtherProtocol = 103,
    /// The metadata disk of a partition's leader is full.
    LogIsFull = 104,
    /// The link waits for its creator to resume it.
    LinkIsPaused = 105,
    /// A signed-in person does not reach a shared folder: they were removed from it, or it is closed to them or deleted.
    /// No other error means that.
    AccessEnded = 106,
}

impl ErrorCause {
    /// The serialized value.
    pub fn number(self) -> u32 {
        self as u32
    }
}
