//! Deduplicates concurrent writes of the same chunk.

use futures::future::BoxFuture;
use proto::seal::Receipt;
use types::Result;

/// An in-flight chunk write, whose result concurrent writers share.
pub(crate) type Shared = futures::future::Shared<BoxFuture<'static, Result<Receipt>>>;
