//! Detects whether this machine runs on battery. On macOS, the answer is always no.

use std::path::Path;

use env::{Disk, OpenMode};

const SUPPLIES: &str = "/sys/class/power_supply";

/// Whether a battery that powers the system is discharging.
pub fn is_on_battery(disk: &dyn Disk) -> bool {
    #[cfg(windows)]
    if env::process::is_on_battery() {
        return true;
    }
    disk.read_dir(Path::new(SUPPLIES)).unwrap_or_default().iter().any(|name| {
        let has_value = |file: &str, want: &str| {
            // Files in sysfs do not report their true length.
            let mut text = [0; 32];
            let file = disk.open(&Path::new(SUPPLIES).join(name).join(file), OpenMode::Read);
            let size = file.and_then(|file| file.read_at(&mut text, 0)).unwrap_or(0);
            text[..size].trim_ascii() == want.as_bytes()
        };
        has_value("type", "Battery") && has_value("status", "Discharging") && !has_value("scope", "Device")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_discharging_system_battery_counts() {
        for (files, want) in [
            (&[][..], false),
            (&[("type", "Battery"), ("status", "Discharging")], true),
            (&[("type", "Battery"), ("status", "Charging")], false),
            (&[("type", "Battery"), ("status", "Discharging"), ("scope", "Device")], false),
            (&[("type", "Mains")], false),
        ] {
            let (disk, dir) = (env::Env::simulated(1).disk, Path::new(SUPPLIES).join("BAT0"));
            disk.create_dir_all(&dir).unwrap();
            for (name, text) in files {
                disk.write_atomic(&dir.join(name), format!("{text}\n").as_bytes()).unwrap();
            }
            assert_eq!(is_on_battery(&*disk), want, "{files:?}");
        }
    }
}
