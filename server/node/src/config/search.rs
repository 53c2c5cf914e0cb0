//! The `[search]` table: this node's share of indexing and thumbnails.

use std::sync::Arc;

use extract::Extractor;
use proto::map::Role;
use search::IndexerConfig;

use super::keys::{Key, number, store};
use super::settings::NodeConfig;

/// The table's configuration keys.
pub(super) const SEARCH_KEYS: &[Key] = &[
    Key {
        name: "search.enabled",
        allowed: "true or false",
        set: |config, raw| store(&mut config.search.enabled, raw.flag()),
        show: |config| toml::Value::Boolean(config.search.enabled),
    },
    Key {
        name: "search.jobs",
        allowed: "a number of files to read at a time up to 255, or 0 to follow the number of cores",
        set: |config, raw| store(&mut config.search.jobs, raw.number()),
        show: |config| number(config.search.jobs),
    },
    Key {
        name: "search.cache_mib",
        allowed: "a number of MiB from 16 to 4294967295",
        set: |config, raw| store(&mut config.search.cache_mib, raw.number().filter(|mib| *mib >= 16)),
        show: |config| number(config.search.cache_mib),
    },
    Key {
        name: "search.ocr_languages",
        allowed: "Tesseract's names of languages, such as \"eng+deu\", or \"\" for no OCR",
        set: |config, raw| store(&mut config.search.ocr_languages, raw.word(are_languages)),
        show: |config| toml::Value::String(config.search.ocr_languages.clone()),
    },
];

fn are_languages(text: &str) -> bool {
    let is_name =
        |name: &str| name.len() >= 3 && name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
    text.is_empty() || text.split('+').all(is_name)
}

impl NodeConfig {
    /// The settings of the node's indexer, if it runs one. Only nodes that store data get the keys that it needs.
    pub(crate) fn indexer(&self, extractor: Arc<dyn Extractor>) -> Option<IndexerConfig> {
        (self.search.enabled && self.roles.contains(&Role::Block)).then(|| IndexerConfig {
            path: self.data.join("search"),
            extractor,
            // One more than the cores, since each job also waits for its file.
            job_count: match self.search.jobs {
                0 => env::process::core_count() + 1,
                count => count.into(),
            },
            ocr_languages: self.search.ocr_languages.clone(),
            cache_size: u64::from(self.search.cache_mib) << 20,
            checkpoint_size_min: self.search.checkpoint_size_min,
            gc_period: self.gc_period,
        })
    }
}
