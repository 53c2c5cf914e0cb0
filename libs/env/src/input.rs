//! Streams standard input.

use std::io::Read;

use bytes::Bytes;
use tokio::sync::mpsc;
use types::limits::{UPLOAD_QUEUE_COUNT_MAX, UPLOAD_READ_SIZE};
use types::{Error, Result};

/// Streams standard input; an error ends the stream. Reads on a detached thread, so that a pending read
/// cannot keep the program from exiting.
pub fn standard_input() -> mpsc::Receiver<Result<Bytes>> {
    pieces(std::io::stdin())
}

fn pieces(mut input: impl Read + Send + 'static) -> mpsc::Receiver<Result<Bytes>> {
    let (sender, receiver) = mpsc::channel(UPLOAD_QUEUE_COUNT_MAX);
    crate::task::thread("standard input", move || {
        loop {
            let mut piece = vec![0; UPLOAD_READ_SIZE];
            let read = match input.read(&mut piece) {
                Ok(0) => return,
                Ok(count) => {
                    piece.truncate(count);
                    Ok(Bytes::from(piece))
                }
                Err(e) if e.kind() == std::io::ErrorKind::Interrupted => continue,
                Err(e) => Err(Error::from(e).context("standard input")),
            };
            let is_last = read.is_err();
            if sender.blocking_send(read).is_err() || is_last {
                return;
            }
        }
    });
    receiver
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Yields three bytes at a time, and then an error.
    struct Broken(u8);

    impl Read for Broken {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            self.0 += 1;
            if self.0 > 2 {
                return Err(std::io::ErrorKind::TimedOut.into());
            }
            buffer[..3].fill(self.0);
            Ok(3)
        }
    }

    #[tokio::test]
    async fn input_arrives_in_order_and_an_error_comes_last() {
        let bytes: Vec<u8> = (0..3 * UPLOAD_READ_SIZE + 5).map(|n| n as u8).collect();
        let mut received = pieces(std::io::Cursor::new(bytes.clone()));
        let mut all = Vec::new();
        while let Some(piece) = received.recv().await {
            all.extend_from_slice(&piece.unwrap());
        }
        assert!(all == bytes);
        let mut received = pieces(Broken(0));
        assert_eq!(received.recv().await.unwrap().unwrap(), [1; 3][..]);
        assert_eq!(received.recv().await.unwrap().unwrap(), [2; 3][..]);
        let error = received.recv().await.unwrap().unwrap_err();
        assert!(error.message().starts_with("standard input"), "{error}");
        assert!(received.recv().await.is_none());
    }
}
