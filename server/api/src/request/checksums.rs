//! The checksums that a request's headers state. Each is verified, or the request is refused.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use http::HeaderMap;
use md5::{Digest, Md5};
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA256, SHA384, SHA512};
use types::{Error, ErrorKind, Result, hex};

/// Each header, and what stands between an algorithm and its value there.
const HEADERS: [(&str, Option<char>); 6] = [
    ("content-md5", None),
    ("content-digest", Some('=')),
    ("repr-digest", Some('=')),
    ("digest", Some('=')),
    ("oc-checksum", Some(':')),
    ("upload-checksum", Some(' ')),
];
const ADLER_MODULUS: u32 = 65_521;

/// Each stated checksum in hexadecimal, with its header and the hash of the bytes so far.
pub struct StatedChecksums(Vec<(&'static str, String, RunningSum)>);

enum RunningSum {
    Md5(Box<Md5>),
    Sha(Box<Context>),
    Adler(u32, u32),
}

impl StatedChecksums {
    /// `Invalid` if one of them is malformed, or of an unknown algorithm.
    pub fn of(headers: &HeaderMap) -> Result<Self> {
        let mut all = Vec::new();
        for (header, separator) in HEADERS {
            for line in headers.get_all(header) {
                let line = String::from_utf8_lossy(line.as_bytes());
                let items = line.split(|c: char| c == ',' || (c == ' ' && separator == Some(':')));
                for item in items.map(str::trim).filter(|item| !item.is_empty()) {
                    let (wanted, sum) = parse(item, separator).ok_or_else(|| {
                        Error::invalid(format!(
                            "{header} cannot be checked: use MD5, SHA-1, SHA-256 or SHA-512"
                        ))
                    })?;
                    // A repeat must not multiply the work.
                    if all.len() == HEADERS.len() {
                        return Err(Error::invalid("the request states too many checksums"));
                    }
                    all.push((header, wanted, sum));
                }
            }
        }
        Ok(Self(all))
    }

    /// Whether the request states none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// For a request whose bytes are kept before the last has arrived.
    pub fn refuse(headers: &HeaderMap) -> Result<()> {
        match Self::of(headers)?.0.first() {
            Some((header, ..)) => {
                Err(Error::invalid(format!("{header} cannot be checked here: use PUT /content")))
            }
            None => Ok(()),
        }
    }

    /// The same bytes, which end with an `Invalid` error unless they match.
    pub fn check(self, bytes: BoxStream<'static, Result<Bytes>>) -> BoxStream<'static, Result<Bytes>> {
        let checked = stream::try_unfold((self, bytes), |(mut sums, mut bytes)| async move {
            let Some(next) = bytes.try_next().await? else { return sums.finish().map(|()| None) };
            sums.0.iter_mut().for_each(|(.., sum)| sum.update(&next));
            Ok::<_, Error>(Some((next, (sums, bytes))))
        });
        checked.boxed()
    }

    /// Compares them with the bytes so far.
    pub fn finish(self) -> Result<()> {
        for (header, wanted, sum) in self.0 {
            if sum.finish() != wanted {
                return Err(Error::invalid(format!(
                    "the content does not match its {header}: send it again"
                )));
            }
        }
        Ok(())
    }
}

/// The refusal of [`StatedChecksums::check`], if that is why a body has failed.
pub fn mismatch_in(error: &(dyn std::error::Error + 'static)) -> Option<Error> {
    match error.downcast_ref::<Error>() {
        Some(error) => (error.kind() == ErrorKind::Invalid).then(|| error.clone()),
        None => mismatch_in(error.source()?),
    }
}

fn parse(item: &str, separator: Option<char>) -> Option<(String, RunningSum)> {
    let (algorithm, value) = separator.map_or(Some(("md5", item)), |separator| item.split_once(separator))?;
    let sum = match algorithm.to_ascii_lowercase().replace('-', "").as_str() {
        "md5" => RunningSum::Md5(Box::new(Md5::new())),
        "sha" | "sha1" => RunningSum::Sha(Box::new(Context::new(&SHA1_FOR_LEGACY_USE_ONLY))),
        "sha256" => RunningSum::Sha(Box::new(Context::new(&SHA256))),
        "sha384" => RunningSum::Sha(Box::new(Context::new(&SHA384))),
        "sha512" => RunningSum::Sha(Box::new(Context::new(&SHA512))),
        // Some apps leave out its leading zeros.
        "adler32" => return Some((format!("{:0>8}", value.to_ascii_lowercase()), RunningSum::Adler(1, 0))),
        _ => return None,
    };
    match separator {
        Some(':') => Some((value.to_ascii_lowercase(), sum)),
        _ => Some((hex(STANDARD.decode(value.trim_matches(':')).ok()?), sum)),
    }
}

impl RunningSum {
    fn update(&mut self, bytes: &[u8]) {
        match self {
            Self::Md5(sum) => Digest::update(&mut **sum, bytes),
            Self::Sha(sum) => Context::update(sum, bytes),
            Self::Adler(low, high) => {
                for byte in bytes {
                    *low = (*low + u32::from(*byte)) % ADLER_MODULUS;
                    *high = (*high + *low) % ADLER_MODULUS;
                }
            }
        }
    }

    fn finish(self) -> String {
        match self {
            Self::Md5(sum) => hex(Digest::finalize(*sum)),
            Self::Sha(sum) => hex(Context::finish(*sum)),
            Self::Adler(low, high) => format!("{high:04x}{low:04x}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_is_verified_or_refused() {
        for (header, value, is_right) in [
            ("content-md5", "XUFAKrxLKna5cZ2REBfFkg==", true),
            ("content-digest", "sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=:", true),
            ("digest", "SHA=qvTGHdzF6KLavt4PO0gs2a6pQ00=, md5=XUFAKrxLKna5cZ2REBfFkg==", true),
            ("oc-checksum", "MD5:5D41402ABC4B2A76B9719D911017C592 Adler32:62c0215", true),
            ("oc-checksum", "SHA1:ab12", false),
            ("digest", "unixsum=1", false),
            ("content-md5", "?", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(header, http::HeaderValue::from_static(value));
            let checked = StatedChecksums::of(&headers).and_then(|mut sums| {
                sums.0.iter_mut().for_each(|(.., sum)| sum.update(b"hello"));
                sums.finish()
            });
            assert_eq!(checked.is_ok(), is_right, "{header}: {value}");
        }
    }
}
