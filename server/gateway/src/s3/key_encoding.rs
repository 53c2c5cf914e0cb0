//! Key encoding in listings: verbatim, or URL-encoded to be safe in XML.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use s3s::dto::EncodingType;
use s3s::{S3Result, s3_error};

/// What AWS encodes.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'*').remove(b'/');
const ENCODED_IN_PREFIX: &AsciiSet = &ENCODED.remove(b'\n');

/// The encoding of keys, prefixes and markers in a listing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyEncoding {
    is_encoded: bool,
}

impl KeyEncoding {
    /// Uses the requested encoding.
    pub fn new(encoding: Option<&EncodingType>) -> S3Result<Self> {
        match encoding.map(EncodingType::as_str) {
            None | Some("") => Ok(Self { is_encoded: false }),
            Some("url") => Ok(Self { is_encoded: true }),
            Some(_) => Err(s3_error!(InvalidArgument, "the only supported encoding type is `url`")),
        }
    }

    /// The encoding type for the response.
    pub fn encoding(self) -> Option<EncodingType> {
        self.is_encoded.then(|| EncodingType::from_static(EncodingType::URL))
    }

    /// Encodes one string.
    pub fn write(self, text: &str) -> String {
        self.write_with(text, ENCODED)
    }

    /// Encodes the requested prefix. Only some clients decode it, so a line break, which XML allows, is left
    /// as it is.
    pub fn write_prefix(self, text: &str) -> String {
        self.write_with(text, ENCODED_IN_PREFIX)
    }

    fn write_with(self, text: &str, encoded: &'static AsciiSet) -> String {
        if self.is_encoded { utf8_percent_encode(text, encoded).to_string() } else { text.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_strings_are_encoded_or_none() {
        let url = KeyEncoding::new(Some(&EncodingType::from_static("url"))).unwrap();
        for (text, want) in
            [("a+b/", "a%2Bb/"), ("100%/ü ", "100%25/%C3%BC%20"), ("year=2015", "year%3D2015")]
        {
            assert_eq!((url.write(text), url.write_prefix(text)), (want.to_owned(), want.to_owned()));
            assert_eq!(KeyEncoding::new(None).unwrap().write(text), text);
        }
        assert_eq!((&url.write("\n")[..], &url.write_prefix("\n+")[..]), ("%0A", "\n%2B"));
        assert!(KeyEncoding::new(Some(&EncodingType::from_static("base64"))).is_err());
    }
}
