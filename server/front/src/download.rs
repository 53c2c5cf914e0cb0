//! Safe media types and file names for downloads.

use crate::percent;

/// The media type for inline display; `None` forces a download, since markup could act as the viewer.
pub fn inline_media_type(media_type: &str) -> Option<&str> {
    let kind = media_type.split(';').next().unwrap_or_default().trim();
    match kind.split_once('/')? {
        ("image", "svg+xml") => None,
        ("image" | "video" | "audio", _) | ("application", "pdf") => Some(kind),
        ("text", _) | ("application", "json") => Some("text/plain; charset=utf-8"),
        _ => None,
    }
}

/// Builds the Content-Disposition value (RFC 6266).
pub fn disposition(name: &str, is_inline: bool) -> String {
    let plain: String = name
        .chars()
        .map(|c| if c.is_ascii_graphic() && !"\"\\%".contains(c) || c == ' ' { c } else { '_' })
        .collect();
    let encoded = percent::encode(name);
    let mode = if is_inline { "inline" } else { "attachment" };
    format!("{mode}; filename=\"{plain}\"; filename*=UTF-8''{encoded}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_never_shown() {
        for media_type in ["text/html", "text/html; charset=utf-8", "text/javascript", "application/json"] {
            assert_eq!(inline_media_type(media_type), Some("text/plain; charset=utf-8"), "{media_type}");
        }
        for media_type in ["image/svg+xml", "application/xhtml+xml", "application/zip", "", "x"] {
            assert_eq!(inline_media_type(media_type), None, "{media_type}");
        }
        assert_eq!(inline_media_type("image/jpeg"), Some("image/jpeg"));
    }

    #[test]
    fn names_survive_being_saved() {
        assert_eq!(disposition("a b.txt", true), "inline; filename=\"a b.txt\"; filename*=UTF-8''a%20b.txt");
        assert_eq!(
            disposition("ä\"\n", false),
            "attachment; filename=\"___\"; filename*=UTF-8''%C3%A4%22%0A"
        );
    }
}
