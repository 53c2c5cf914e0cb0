//! Reads the date that cameras, messengers and screenshot tools put in a file's name.

use super::taken::parse_date;
use crate::job::Taken;

/// Understands `IMG-20161224-WA0014`, `PXL_20240531_183000123`, `IMG20240531183000` and `2024-05-31 at 18.30.00`.
pub fn date_in_name(name: &str) -> Option<Taken> {
    let numbers =
        Vec::from_iter(name.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty()));
    let seconds = (0..numbers.len()).find_map(|at| {
        let (date, rest) = match numbers[at..] {
            [year, month, day, ref rest @ ..] if [year, month, day].map(str::len) == [4, 2, 2] => {
                ([year, month, day].concat(), rest)
            }
            [date, ref rest @ ..] if [8, 14, 17].contains(&date.len()) => (date.to_owned(), rest),
            _ => return None,
        };
        let time = match *rest {
            _ if date.len() > 8 => date[8..14].to_owned(),
            [time, ..] if [6, 9].contains(&time.len()) => time[..6].to_owned(),
            [hour, minute, second, ..] if [hour, minute, second].map(str::len) == [2; 3] => {
                [hour, minute, second].concat()
            }
            _ => String::new(),
        };
        // Other numbers are more likely to be serial numbers.
        let day = ("1990".."2060")
            .contains(&&date[..4])
            .then(|| format!("{} {} {}", &date[..4], &date[4..6], &date[6..8]))?;
        let exact = time.get(4..).and_then(|second| {
            parse_date(format!("{day} {} {} {second}", &time[..2], &time[2..4]).as_bytes())
        });
        exact.or_else(|| parse_date(day.as_bytes()))
    })?;
    Some(Taken { seconds, is_utc: false })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn common_names_have_their_date() {
        let seconds = |name| date_in_name(name).map(|taken| taken.seconds);
        for name in
            ["PXL_20240531_183000123.jpg", "IMG20240531183000.jpg", "Screenshot 2024-05-31 at 18.30.00.png"]
        {
            assert_eq!(seconds(name), Some(1_717_180_200), "{name}");
        }
        for name in ["IMG-20240531-WA0014.jpg", "3 2024.05.31.mp4", "20240531_999999.jpg"] {
            assert_eq!(seconds(name), Some(1_717_113_600), "{name}");
        }
        for name in ["IMG_0412.png", "20241301.jpg", "10240531.jpg", "1717180200123.jpg", "2024-05.jpg", ""] {
            assert_eq!(seconds(name), None, "{name}");
        }
    }

    proptest! {
        #[test]
        fn any_name_has_a_recent_date_or_none(name in "(20[0-2][0-9]|[01][0-9]|[0-9]{1,6}|[-_é])*") {
            prop_assert!(date_in_name(&name).is_none_or(|taken| taken.seconds >= 631_152_000));
        }
    }
}
