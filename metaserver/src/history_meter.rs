//! When one person's history and metadata are measured, and whether their writes wait. Pure.
//!
//! Only their writes make either grow, so it is enough to measure after every so many bytes.

use proto::history::HistorySpace;
use types::{Error, ErrorCode, Login, Result, reason};

use crate::limits::{
    HISTORY_BOUND_MIN, HISTORY_CHECK_COUNT, HISTORY_QUOTA_COUNT, HISTORY_REST_FACTOR, METADATA_BOUND_MIN,
    METADATA_MENDING_FACTOR, METADATA_QUOTA_COUNT, METADATA_RETRY_MS,
};
use crate::metadata_growth::MetadataGrowth;

/// The bound on the history of somebody with this quota.
pub fn bound_of(quota: u64) -> u64 {
    quota.saturating_mul(HISTORY_QUOTA_COUNT).max(HISTORY_BOUND_MIN)
}

/// The bound on the metadata of somebody with this quota.
pub fn metadata_bound_of(quota: u64) -> u64 {
    quota.saturating_mul(METADATA_QUOTA_COUNT).saturating_add(METADATA_BOUND_MIN)
}

/// What bounds a person's metadata at the moment.
#[derive(Clone, Copy, Debug)]
pub struct MetadataLimits {
    /// The slot's part of their quota, which stands in for the whole until that is known; `u64::MAX` without one.
    pub lease: u64,
    /// What the metadata disk can still take, if that is little. Nobody who has more may add to it, so that those
    /// with little go on working.
    pub disk_room: Option<u64>,
}

/// What a node knows of one person.
#[derive(Debug, Default)]
pub struct HistoryMeter {
    last: HistorySpace,
    /// Bytes since the last measurement began.
    uploaded: u64,
    /// By how much the metadata may have grown since then.
    grown: u64,
    /// When the running measurement began.
    began_ms: Option<u64>,
    rests_until_ms: u64,
}

impl HistoryMeter {
    /// Whether the caller must measure now. `lease` stands in for the quota until that is known.
    pub fn begin(&mut self, lease: u64, now_ms: u64) -> bool {
        let is_due = match self.last.is_full() {
            true => now_ms >= self.rests_until_ms,
            false => self.uploaded >= self.last.bound.unwrap_or(bound_of(lease)) / HISTORY_CHECK_COUNT,
        };
        is_due && self.start(now_ms)
    }

    /// Like [`Self::begin`], before a command that adds metadata. Much room makes for few measurements.
    pub fn begin_for_metadata(&mut self, limits: MetadataLimits, now_ms: u64) -> bool {
        let bound = self.metadata_bound(limits);
        let room = self.last.metadata_bound.map_or(0, |_| bound.saturating_sub(self.last.metadata));
        let is_due = match self.last.metadata >= bound {
            true => now_ms >= self.rests_until_ms,
            false => self.grown >= (bound / HISTORY_CHECK_COUNT).max(room / 2),
        };
        is_due && self.start(now_ms)
    }

    fn start(&mut self, now_ms: u64) -> bool {
        if self.began_ms.is_some() {
            return false;
        }
        (self.began_ms, self.uploaded, self.grown) = (Some(now_ms), 0, 0);
        true
    }

    fn quota_bound(&self, lease: u64) -> u64 {
        self.last.metadata_bound.unwrap_or(metadata_bound_of(lease))
    }

    fn metadata_bound(&self, limits: MetadataLimits) -> u64 {
        self.quota_bound(limits.lease).min(limits.disk_room.unwrap_or(u64::MAX).max(METADATA_BOUND_MIN))
    }

    /// Takes the result. After a failure, the one before stands. Returns whether the metadata has just reached its bound.
    pub fn finish(&mut self, found: Option<HistorySpace>, now_ms: u64) -> bool {
        let had_room = !self.last.is_metadata_full();
        let took_ms = self.began_ms.take().map_or(0, |began_ms| now_ms.saturating_sub(began_ms));
        self.rests_until_ms = now_ms + took_ms * u64::from(HISTORY_REST_FACTOR);
        if let Some(found) = found {
            self.last = found;
        }
        had_room && self.last.is_metadata_full()
    }

    /// The number of entries and the bytes of metadata, if those have reached their bound.
    pub fn excess(&self, limits: MetadataLimits) -> Option<(u64, u64)> {
        (self.last.metadata >= self.metadata_bound(limits)).then_some((self.last.entries, self.last.metadata))
    }

    /// Whether either bound is reached.
    pub fn is_full(&self) -> bool {
        self.last.is_full() || self.last.is_metadata_full()
    }

    /// Counts a command, or refuses it as a quota does.
    pub fn admit_metadata(
        &mut self,
        login: &Login,
        limits: MetadataLimits,
        growth: MetadataGrowth,
    ) -> Result<()> {
        let bound = self.metadata_bound(limits);
        let limit = if growth.is_new { bound } else { bound.saturating_mul(METADATA_MENDING_FACTOR) };
        let [taken, allowed] = [self.last.metadata, bound].map(|bytes| bytes as f64 / 1e6);
        let refusal = if self.last.metadata >= limit && bound < self.quota_bound(limits.lease) {
            Error::conflict(format!(
                "the metadata disk is nearly full, and the metadata of {login} takes more than is left of it: {} files, \
                 folders, links and objects take {taken:.1} MB. Delete and purge what is not needed, or ask an \
                 administrator for a larger disk",
                self.last.entries
            ))
            .because(reason::metadata_full())
        } else if self.last.metadata >= limit {
            Error::conflict(format!(
                "the metadata of {login} has reached the {allowed:.1} MB that the quota allows: {} files, folders, links \
                 and objects take {taken:.1} MB with their attributes, comments and history. Delete and purge what is not \
                 needed, and ask an administrator to release it or to raise the quota",
                self.last.entries
            ))
            .because(reason::metadata_full())
        } else if growth.bytes > limit {
            let text =
                format!("these changes could take more metadata than {login} may have: send fewer at once");
            Error::conflict(text).because(reason::too_many_at_once())
        } else if self.began_ms.is_some() && self.grown >= bound / 2 {
            let wait = format!("the metadata of {login} is being measured: try again shortly");
            return Err(Error::busy(wait, METADATA_RETRY_MS));
        } else {
            self.grown = self.grown.saturating_add(growth.bytes);
            return Ok(());
        };
        Err(refusal.with_code(ErrorCode::NoRoom))
    }

    /// Counts an upload, or refuses it as a quota does, so that devices keep the file and try again.
    pub fn admit(&mut self, login: &Login, size: u64) -> Result<()> {
        if !self.last.is_full() {
            self.uploaded = self.uploaded.saturating_add(size);
            return Ok(());
        }
        let HistorySpace { visible, hidden, bound, .. } = self.last;
        let [visible, hidden, bound] = [visible, hidden, bound.unwrap_or(0)].map(|bytes| bytes as f64 / 1e6);
        let message = format!(
            "the history of {login} has reached the {bound:.1} MB that the quota allows: old versions and the trash take \
             {visible:.1} MB, and the protection window keeps {hidden:.1} MB that were purged. Uploads wait until some of it \
             expires: purge what is not needed, and ask an administrator to release it or to raise the quota"
        );
        Err(Error::conflict(message).because(reason::history_full()).with_code(ErrorCode::NoRoom))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUOTA: u64 = 40_000_000;

    fn measured(hidden: u64) -> HistorySpace {
        let mut space = HistorySpace::default();
        (space.hidden, space.bound) = (hidden, Some(bound_of(QUOTA)));
        space
    }

    #[test]
    fn uploads_wait_from_the_bound_until_history_shrinks() {
        let (mut meter, ann) = (HistoryMeter::default(), Login::parse("ann").unwrap());
        meter.admit(&ann, QUOTA / 4 - 1).unwrap();
        assert!(!meter.begin(QUOTA, 0));
        meter.admit(&ann, 1).unwrap();
        assert_eq!([meter.begin(QUOTA, 0), meter.begin(QUOTA, 0)], [true, false]);
        meter.finish(Some(measured(2 * QUOTA)), 10);
        assert_eq!(meter.admit(&ann, 1).unwrap_err().code(), Some(ErrorCode::NoRoom));
        assert_eq!([meter.begin(QUOTA, 39), meter.begin(QUOTA, 40)], [false, true]);
        meter.finish(None, 40);
        assert!(meter.is_full() && meter.begin(QUOTA, 40));
        meter.finish(Some(measured(2 * QUOTA - 1)), 40);
        meter.admit(&ann, 1).unwrap();
    }

    #[test]
    fn writes_do_not_outrun_the_measurement_of_metadata() {
        let (mut meter, ann) = (HistoryMeter::default(), Login::parse("ann").unwrap());
        let (bound, limits) = (metadata_bound_of(QUOTA), MetadataLimits { lease: QUOTA, disk_room: None });
        let admit = |meter: &mut HistoryMeter, bytes, is_new| {
            meter.admit_metadata(&ann, limits, MetadataGrowth { bytes, is_new }).err().map(|e| e.kind())
        };
        let weighed = |metadata| {
            let mut space = HistorySpace::default();
            (space.metadata, space.metadata_bound) = (metadata, Some(bound));
            Some(space)
        };
        let (busy, full) = (Some(types::ErrorKind::Busy), Some(types::ErrorKind::Conflict));
        assert_eq!([admit(&mut meter, bound + 1, true), admit(&mut meter, bound / 8, true)], [full, None]);
        assert!(meter.begin_for_metadata(limits, 0));
        assert_eq!([admit(&mut meter, bound / 2, true), admit(&mut meter, 1, true)], [None, busy]);
        assert!(meter.finish(weighed(bound), 0));
        assert_eq!([admit(&mut meter, 1, true), admit(&mut meter, 1, false)], [full, None]);
        meter.admit(&ann, 1).unwrap();
        assert!(!meter.finish(weighed(2 * bound), 0));
        assert_eq!(admit(&mut meter, 1, false), full);
    }

    #[test]
    fn a_nearly_full_disk_stops_only_who_has_more_than_is_left() {
        const LEAST: u64 = METADATA_BOUND_MIN;
        let ann = Login::parse("ann").unwrap();
        for (metadata, room, is_refused) in [
            (4 * LEAST, 4 * LEAST, true),
            (3 * LEAST, 4 * LEAST, false),
            (LEAST, 1, true),
            (LEAST - 1, 1, false),
        ] {
            let mut meter = HistoryMeter::default();
            let limits = MetadataLimits { lease: u64::MAX, disk_room: Some(room) };
            let growth = MetadataGrowth { bytes: LEAST / 2, is_new: true };
            meter.admit_metadata(&ann, limits, growth).unwrap();
            assert!(meter.begin_for_metadata(limits, 0));
            let mut found = HistorySpace::default();
            (found.entries, found.metadata) = (1, metadata);
            meter.finish(Some(found), 0);
            let refusal = meter.admit_metadata(&ann, limits, growth).err();
            assert_eq!(refusal.map(|e| e.message().contains("nearly full")), is_refused.then_some(true));
            meter.admit_metadata(&ann, MetadataLimits { disk_room: None, ..limits }, growth).unwrap();
        }
    }
}
