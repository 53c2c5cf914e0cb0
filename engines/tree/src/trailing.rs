//! A field that was added to a row without a new version, and takes no bytes while it is absent. It must be the last field
//! of the whole row.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Writes nothing for `None`.
pub fn serialize<T: Serialize, S: Serializer>(value: &Option<T>, serializer: S) -> Result<S::Ok, S::Error> {
    match value {
        Some(value) => value.serialize(serializer),
        // An absent value takes no bytes.
        None => serializer.serialize_unit(),
    }
}

/// Reads `None` at the end of the input.
pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    // End of input means absent. A corrupt value leaves trailing bytes, which the decoder rejects.
    Ok(T::deserialize(deserializer).ok())
}

#[cfg(test)]
mod tests {
    use proto::{decode_plain, encode_plain};

    #[derive(Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
    struct Extended {
        name: String,
        #[serde(with = "crate::trailing")]
        more: Option<(u64, String)>,
    }

    #[test]
    fn absent_fields_are_not_written() {
        let (old, new) = (
            Extended { name: "a".into(), more: None },
            Extended { name: "a".into(), more: Some((5, "b".into())) },
        );
        assert_eq!(encode_plain(&old), encode_plain(&("a",)));
        for message in [old, new] {
            assert_eq!(decode_plain(&encode_plain(&message)), Ok(message));
        }
    }
}
