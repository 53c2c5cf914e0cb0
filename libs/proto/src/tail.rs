//! Tagged, optional fields, with which a message grows without a new method (`docs/internals/formats/envelope.md`).

use std::collections::BTreeMap;
use std::marker::PhantomData;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use types::Result;

use crate::envelope::{decode_plain, encode_plain};

/// The last field of a message. A reader skips the tags that it does not know, and keeps them when it passes the
/// message on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageTail(BTreeMap<u8, Bytes>);

/// One field of a message's tail. Its tag is never reused in that message, and its type never changes.
#[derive(Debug)]
pub struct TailField<T>(u8, PhantomData<T>);

impl<T> TailField<T> {
    /// For a constant beside the message.
    pub const fn new(tag: u8) -> Self {
        Self(tag, PhantomData)
    }
}

impl MessageTail {
    /// Adds or replaces a field.
    #[must_use]
    pub fn with<T: Serialize>(mut self, field: TailField<T>, value: &T) -> Self {
        self.0.insert(field.0, encode_plain(value).into());
        self
    }

    /// `None` if the sender left the field out, and `Invalid` if it is malformed.
    pub fn get<T: DeserializeOwned>(&self, field: TailField<T>) -> Result<Option<T>> {
        self.0.get(&field.0).map(|bytes| decode_plain(bytes)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const COUNT: TailField<u32> = TailField::new(1);
    const NOTE: TailField<String> = TailField::new(7);

    #[test]
    fn golden() {
        assert_eq!(encode_plain(&MessageTail::default()), [0]);
        let tail = MessageTail::default().with(NOTE, &"a".to_owned()).with(COUNT, &300);
        assert_eq!(encode_plain(&tail), [2, 1, 2, 0xac, 2, 7, 2, 1, b'a']);
    }

    #[test]
    fn a_missing_field_differs_from_a_damaged_one() {
        let tail: MessageTail = decode_plain(&[1, 7, 1, 5]).unwrap();
        assert_eq!(tail.get(COUNT), Ok(None));
        assert!(tail.get(NOTE).is_err());
    }

    proptest! {
        #[test]
        fn unknown_fields_are_skipped_and_passed_on(count: u32, later: BTreeMap<u8, Vec<u8>>) {
            let add = |tail: MessageTail, (tag, value): (&u8, &Vec<u8>)| tail.with(TailField::new(*tag), value);
            let tail = later.iter().fold(MessageTail::default(), add).with(COUNT, &count);
            let sent = encode_plain(&(tail, "next"));
            let read: (MessageTail, String) = decode_plain(&sent).unwrap();
            prop_assert_eq!((read.0.get(COUNT), read.1.as_str()), (Ok(Some(count)), "next"));
            prop_assert_eq!(encode_plain(&read), sent);
        }
    }
}
