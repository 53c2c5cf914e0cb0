//! Tells encrypted content from what people save, by its first bytes. Pure.

/// Offsets and signatures of the formats whose content looks random.
const SIGNATURES: [(usize, &[u8]); 28] = [
    (0, b"\xff\xd8\xff"),
    (0, b"\x89PNG"),
    (0, b"GIF8"),
    (0, b"%PDF"),
    (0, b"PK\x03\x04"),
    (0, b"\xd0\xcf\x11\xe0"),
    (0, b"RIFF"),
    (0, b"II*\0"),
    (0, b"MM\0*"),
    (4, b"ftyp"),
    (0, b"\x1a\x45\xdf\xa3"),
    (0, b"OggS"),
    (0, b"fLaC"),
    (0, b"ID3"),
    (0, b"\xff\xfb"),
    (0, b"\x1f\x8b"),
    (0, b"BZh"),
    (0, b"\xfd7zXZ"),
    (0, b"7z\xbc\xaf"),
    (0, b"Rar!"),
    (0, b"\x28\xb5\x2f\xfd"),
    (0, b"\x04\x22\x4d\x18"),
    (0, b"wOF"),
    (0, b"PACK"),
    // zlib, which git uses for its objects.
    (0, b"\x78\x01"),
    (0, b"\x78\x5e"),
    (0, b"\x78\x9c"),
    (0, b"\x78\xda"),
];

/// Extensions whose files always begin with one of the signatures.
const SIGNED: [&str; 12] =
    ["jpg", "jpeg", "png", "gif", "pdf", "zip", "docx", "xlsx", "pptx", "odt", "ods", "odp"];

/// Fewer bytes say too little.
const SIZE_MIN: usize = 16;

/// Whether a file that begins with these bytes seems to be encrypted.
pub fn is_scrambled(name: &str, head: &[u8]) -> bool {
    let has =
        |(at, signature): &(usize, &[u8])| head.get(*at..).is_some_and(|rest| rest.starts_with(signature));
    if head.len() < SIZE_MIN || SIGNATURES.iter().any(has) {
        return false;
    }
    let is_base64 = head.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_=\r\n".contains(byte));
    let is_signed = |part: &str| SIGNED.iter().any(|signed| part.eq_ignore_ascii_case(signed));
    let is_text = std::str::from_utf8(head).err().is_none_or(|e| e.error_len().is_none());
    match (is_base64, is_text) {
        (true, _) => head.len() >= 4 * SIZE_MIN && is_uniform(head, 64.0),
        // Such as the pointer that git keeps in place of a large file.
        (_, true) => false,
        _ => {
            name.rsplit('.').next().is_some_and(is_signed) || (is_uniform(head, 256.0) && has_high_bits(head))
        }
    }
}

/// Whether there are about as many distinct bytes as random draws from an alphabet would give.
fn is_uniform(bytes: &[u8], alphabet: f64) -> bool {
    let mut seen = [false; 256];
    bytes.iter().for_each(|byte| seen[usize::from(*byte)] = true);
    let expected = alphabet * (1.0 - (1.0 - 1.0 / alphabet).powi(bytes.len() as i32));
    seen.iter().filter(|is_seen| **is_seen).count() as f64 >= 0.8 * expected
}

/// Short texts in older encodings have many distinct bytes too, but few of them above 127.
fn has_high_bits(bytes: &[u8]) -> bool {
    4 * bytes.iter().filter(|byte| !byte.is_ascii()).count() >= bytes.len()
}
