//! A request's body: its idle timeout, and what becomes of the part that nobody reads.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use env::time::{sleep, timeout};
use futures::future::{BoxFuture, FutureExt};
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use tokio::sync::oneshot;
use types::limits::GATEWAY_BODY_TIMEOUT;

use crate::limits::{DRAIN_SIZE_MAX, DRAIN_TIME_MAX};

/// A request's body. It ends with its first error, and may be dropped at any point.
pub struct RequestBody {
    /// `None` after the end.
    rest: Option<Remainder>,
    idle_timeout: Option<BoxFuture<'static, ()>>,
    unread: Option<oneshot::Sender<Remainder>>,
}

/// Why a body is incomplete.
#[derive(Debug)]
pub enum BodyError {
    /// The client has stopped sending.
    Idle,
    /// The connection broke.
    Interrupted(hyper::Error),
}

/// The part of a body that has not been read.
#[derive(Debug)]
pub(crate) struct Remainder {
    pub body: Incoming,
    /// Reading has started, so a client that waited for `100 Continue` is sending.
    pub is_started: bool,
}

impl RequestBody {
    /// The receiver gets the remainder if the body is dropped before its end.
    pub(crate) fn new(body: Incoming) -> (Self, oneshot::Receiver<Remainder>) {
        let (sender, unread) = oneshot::channel();
        let rest = (!body.is_end_stream()).then_some(Remainder { body, is_started: false });
        (Self { rest, idle_timeout: None, unread: Some(sender) }, unread)
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let this = &mut *self;
        let Some(rest) = &mut this.rest else { return Poll::Ready(None) };
        rest.is_started = true;
        let frame = match Pin::new(&mut rest.body).poll_frame(context) {
            Poll::Ready(frame) => frame.map(|frame| frame.map_err(BodyError::Interrupted)),
            Poll::Pending => {
                let idle = this.idle_timeout.get_or_insert_with(|| sleep(GATEWAY_BODY_TIMEOUT).boxed());
                ready!(idle.poll_unpin(context));
                Some(Err(BodyError::Idle))
            }
        };
        this.idle_timeout = None;
        if !matches!(frame, Some(Ok(_))) || rest.body.is_end_stream() {
            this.rest = None;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        self.rest.as_ref().map_or_else(|| SizeHint::with_exact(0), |rest| rest.body.size_hint())
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        if let Some((rest, unread)) = self.rest.take().zip(self.unread.take()) {
            let _ = unread.send(rest); // The response may have left already.
        }
    }
}

impl Remainder {
    /// Discards the body, up to the limits. Returns true if it reached the end.
    pub(crate) async fn drain(mut self) -> bool {
        let read = async {
            let mut size = 0;
            while let Some(frame) = self.body.frame().await {
                size += frame.ok()?.data_ref().map_or(0, Bytes::len);
                if size > DRAIN_SIZE_MAX {
                    return None;
                }
            }
            Some(())
        };
        matches!(timeout(DRAIN_TIME_MAX, read).await, Ok(Some(())))
    }
}

impl fmt::Debug for RequestBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestBody").field("rest", &self.rest).finish_non_exhaustive()
    }
}

impl fmt::Display for BodyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Idle => write!(f, "no data was received for {} seconds", GATEWAY_BODY_TIMEOUT.as_secs()),
            Self::Interrupted(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for BodyError {}
