//! Arguments for `admin plan`, and numbers as people write them.

use clap::{Args, value_parser};
use types::Profile;

use super::values::profile;
use crate::limits::{PLAN_COUNT_MAX, PLAN_PRICE_MAX, PLAN_SIZE_MAX};

/// The end of `cloudsync admin plan --help`.
const PLAN_HELP: &str = "\
Counts look like 50M, 2e9, 50,000,000 or '2 billion', up to 10 trillion. Sizes look like 5PB, '1.5 TB' or 64GiB, up \
to 100 PB. Prices are examples in dollars: pass your own.

Examples:
  cloudsync admin plan --users 200 --bytes 20TB --files 10M --operations 100k
  cloudsync admin plan --users 50M --bytes 5PB --files 50B --operations 2B --regions 3";

/// The demand, the machines and the prices that a plan starts from.
#[derive(Clone, Debug, Args)]
#[command(after_help = PLAN_HELP, allow_negative_numbers = true)]
pub struct PlanArgs {
    /// Number of accounts
    #[arg(long, value_name = "COUNT", value_parser = count)]
    pub users: u64,
    /// Content, with old versions and without duplicates
    #[arg(long, value_name = "SIZE", value_parser = size, allow_hyphen_values = true)]
    pub bytes: u64,
    /// Number of files
    #[arg(long, value_name = "COUNT", value_parser = count)]
    pub files: u64,
    /// Uploads and downloads a day
    #[arg(long, value_name = "COUNT", value_parser = count)]
    pub operations: u64,
    /// Number of regions; with several, content is stored in two
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1000))]
    pub regions: u32,
    /// Data and parity shards
    #[arg(long, value_name = "K+M", default_value = "4+2", value_parser = profile)]
    pub profile: Profile,

    /// Signed-in devices of each user
    #[arg(long, value_name = "NUMBER", default_value_t = 3.0, value_parser = between(0.0, 200.0))]
    pub devices_per_user: f64,
    /// Share of the devices that are connected at once
    #[arg(long, value_name = "PERCENT", default_value_t = 30.0, value_parser = between(0.0, 100.0))]
    pub online_percent: f64,
    /// Folders that each device follows: its owner's, and those shared with them
    #[arg(long, value_name = "NUMBER", default_value_t = 4.0, value_parser = between(1.0, 5000.0))]
    pub folders_per_device: f64,
    /// Share of the operations that are uploads
    #[arg(long, value_name = "PERCENT", default_value_t = 10.0, value_parser = between(0.0, 100.0))]
    pub write_percent: f64,
    /// Load of the busiest hour, as a multiple of the average
    #[arg(long, value_name = "FACTOR", default_value_t = 3.0, value_parser = between(1.0, 24.0))]
    pub peak: f64,
    /// Versions that each file keeps, on average
    #[arg(long, value_name = "NUMBER", default_value_t = 1.0, value_parser = between(1.0, 1000.0))]
    pub versions_per_file: f64,
    /// Standard deviation of the natural logarithm of file sizes; 0 makes all files equal
    #[arg(long, value_name = "SIGMA", default_value_t = 2.4, value_parser = between(0.0, 4.0))]
    pub size_spread: f64,
    /// Never erasure code small chunks, as with `gc.stripe_after = 0`
    #[arg(long)]
    pub keep_copies: bool,
    /// Content downloaded each month; defaults to an average file per download
    #[arg(long, value_name = "SIZE", value_parser = size, allow_hyphen_values = true)]
    pub downloads: Option<u64>,

    /// Processor cores of a machine
    #[arg(long, value_name = "COUNT", default_value_t = 32, value_parser = value_parser!(u32).range(1..=4096))]
    pub cores: u32,
    /// Memory of a machine
    #[arg(long, value_name = "SIZE", default_value = "128GB", value_parser = size, allow_hyphen_values = true)]
    pub memory: u64,
    /// A machine's SSD space, for metadata and search
    #[arg(long, value_name = "SIZE", default_value = "8TB", value_parser = size, allow_hyphen_values = true)]
    pub ssd_size: u64,
    /// Disks that fit into a machine
    #[arg(long, value_name = "COUNT", default_value_t = 12, value_parser = value_parser!(u32).range(1..=4096))]
    pub disks: u32,
    /// Capacity of one disk
    #[arg(long, value_name = "SIZE", default_value = "16TB", value_parser = size, allow_hyphen_values = true)]
    pub disk_size: u64,
    /// Random reads or writes a second that one disk manages
    #[arg(long, value_name = "COUNT", default_value_t = 150, value_parser = count)]
    pub disk_iops: u64,
    /// A machine's network link, in Gbit/s
    #[arg(long, value_name = "NUMBER", default_value_t = 25.0, value_parser = between(0.01, 10_000.0))]
    pub gbits: f64,
    /// Devices that one machine holds; defaults to the limit of this release
    #[arg(long, value_name = "COUNT", value_parser = count)]
    pub connections: Option<u64>,

    /// Monthly price of a machine without disks and SSDs, with power and rack space
    #[arg(long, value_name = "PRICE", default_value_t = 300.0, value_parser = between(0.0, PLAN_PRICE_MAX))]
    pub machine_price: f64,
    /// Monthly price of a TB of disk
    #[arg(long, value_name = "PRICE", default_value_t = 1.5, value_parser = between(0.0, PLAN_PRICE_MAX))]
    pub disk_price: f64,
    /// Monthly price of a TB of SSD
    #[arg(long, value_name = "PRICE", default_value_t = 10.0, value_parser = between(0.0, PLAN_PRICE_MAX))]
    pub ssd_price: f64,
    /// Price of a GB sent to a client or another region
    #[arg(long, value_name = "PRICE", default_value_t = 0.01, value_parser = between(0.0, PLAN_PRICE_MAX))]
    pub traffic_price: f64,
}

fn count(text: &str) -> Result<u64, String> {
    let unit = |name: &str| match name {
        "" => Some(1e0),
        "k" | "thousand" => Some(1e3),
        "m" | "million" => Some(1e6),
        "b" | "g" | "billion" => Some(1e9),
        "t" | "trillion" => Some(1e12),
        _ => None,
    };
    let value = with_unit(text, unit).ok_or("a count looks like 50M, 2e9 or 50,000,000")?;
    // A decimal fraction times its unit can be off in the last bit.
    let is_whole = (value - value.round()).abs() <= value * 1e-15;
    match is_whole && (1.0..=PLAN_COUNT_MAX as f64).contains(&value) {
        true => Ok(value.round() as u64),
        false => Err("a count is a whole number from 1 to 10 trillion".to_owned()),
    }
}

fn size(text: &str) -> Result<u64, String> {
    let unit = |name: &str| {
        let (prefix, base) = match name.strip_suffix("ib") {
            Some("") => return None,
            Some(prefix) => (prefix, 1024_u64),
            None => (name.strip_suffix('b').unwrap_or(name), 1000),
        };
        let power = ["", "k", "m", "g", "t", "p", "e"].iter().position(|known| *known == prefix)?;
        Some(base.pow(power as u32) as f64)
    };
    let value = with_unit(text, unit).ok_or("a size looks like 5PB, 1.5 TB or 64GiB")?;
    match (1.0..=PLAN_SIZE_MAX as f64).contains(&value) {
        true => Ok(value.round() as u64),
        false => Err("a size is from 1 B to 100 PB".to_owned()),
    }
}

fn between(min: f64, max: f64) -> impl Fn(&str) -> Result<f64, String> + Clone {
    move |text| {
        let value = number(text).filter(|value| (min..=max).contains(value));
        // Without the sign of -0.
        value.map(f64::abs).ok_or_else(|| format!("expected a number from {min} to {max}"))
    }
}

/// A number, times the value of the unit after it. `unit` gets the name in lower case.
fn with_unit(text: &str, unit: impl Fn(&str) -> Option<f64>) -> Option<f64> {
    let text = text.trim();
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    Some(number(digits)? * unit(&text[digits.len()..].to_ascii_lowercase())?)
}

/// Separators must group the digits in threes, so that a decimal comma is never mistaken for one.
fn number(text: &str) -> Option<f64> {
    let text = text.trim();
    let (whole, rest) = text.split_at(text.find(['.', 'e', 'E']).unwrap_or(text.len()));
    let groups = Vec::from_iter(whole.split([',', '_', ' ']));
    let (first, others) = groups.split_first()?;
    let is_grouped = (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && others.iter().all(|group| group.len() == 3);
    (others.is_empty() || is_grouped).then(|| (groups.concat() + rest).parse().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_refused(parse: fn(&str) -> Result<u64, String>, texts: &[&str], want: &str) {
        for text in texts {
            assert!(parse(text).is_err_and(|error| error.contains(want)), "{text:?}: {:?}", parse(text));
        }
    }

    #[test]
    fn counts() {
        for text in ["50M", "50m", "5e7", "50,000,000", "50_000_000", "50 000 000", " 50 million", "0.05B"] {
            assert_eq!(count(text), Ok(50_000_000), "{text}");
        }
        for (text, want) in [("1", 1), ("1.1k", 1100), ("4.35M", 4_350_000), ("10T", PLAN_COUNT_MAX)] {
            assert_eq!(count(text), Ok(want), "{text}");
        }
        check_refused(count, &["0", "-1", "-5M", "1.5", "10.1T", "1e999", "18446744073709551616"], "from 1");
        check_refused(
            count,
            &["", "M", "1,5M", "0,500k", "5,00", "5PB", "nan", "inf", "2e", "五"],
            "looks like",
        );
    }

    #[test]
    fn sizes() {
        for text in ["5PB", "5 PB", "5p", "5e15", "5,000 TB", "0.005EB", "5e3TB"] {
            assert_eq!(size(text), Ok(5_000_000_000_000_000), "{text}");
        }
        for (text, want) in [("1B", 1), ("1.5 kB", 1500), ("64GiB", 64 << 30), ("100PB", PLAN_SIZE_MAX)] {
            assert_eq!(size(text), Ok(want), "{text}");
        }
        check_refused(size, &["0", "0TB", "-5PB", "101PB", "1e999"], "from 1 B");
        check_refused(size, &["", "PB", "1,5PB", "5XB", "5iB", "5 PB 3"], "looks like");
    }

    #[test]
    fn ranges() {
        let price = between(0.0, 2000.0);
        assert_eq!([price("0"), price("0.09"), price("1,200.5")], [Ok(0.0), Ok(0.09), Ok(1200.5)]);
        for bad in ["", "-1", "2001", "nan", "inf", "0,09", "$5"] {
            assert_eq!(price(bad), Err("expected a number from 0 to 2000".to_owned()), "{bad}");
        }
    }
}
