//! Boxes tasks and jobs into one type each. The runtime is otherwise monomorphized per task type, 300 times
//! in one crate alone (decision 0003).

use std::pin::Pin;

use tokio::sync::oneshot;

pub(super) type BoxedTask<T> = Pin<Box<dyn Future<Output = T> + Send>>;
pub(super) type BoxedJob = Box<dyn FnOnce() + Send>;

/// Type-erases a job and returns a receiver for its result.
pub(super) fn returning<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> (BoxedJob, oneshot::Receiver<T>) {
    let (done, result) = oneshot::channel();
    // Discard the result if the caller has given up.
    (Box::new(move || drop(done.send(work()))), result)
}
