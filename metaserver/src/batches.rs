//! Answers the questions of many callers with one request at a time.

use std::sync::{Arc, Mutex};

use env::mutant::Mutant;
use tokio::sync::OnceCell;
use types::{Error, Result};

/// A question joins only a batch that has not been sent, so its answer is no older than it is (I-ACL).
#[derive(Debug)]
pub struct Batches<Q, A> {
    count_max: usize,
    open: Mutex<Option<Arc<Batch<Q, A>>>>,
    sending: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
struct Batch<Q, A> {
    questions: Mutex<Vec<Q>>,
    answers: OnceCell<Result<Vec<Result<A>>>>,
}

impl<Q: Clone + PartialEq, A: Clone> Batches<Q, A> {
    /// A batch has at most `count_max` questions.
    pub fn new(count_max: usize) -> Self {
        Self { count_max, open: Mutex::default(), sending: Default::default() }
    }

    /// `send` is called if this caller comes to send the batch.
    pub async fn ask<F>(&self, question: Q, send: impl FnOnce(Vec<Q>) -> F) -> Result<A>
    where
        F: Future<Output = Result<Vec<Result<A>>>>,
    {
        let (batch, position) = self.join(question);
        let send = async {
            let _turn = self.sending.lock().await;
            if !Mutant::LookupJoinedLate.is_planted() {
                self.open.lock().expect("lock poisoned").take_if(|open| Arc::ptr_eq(open, &batch));
            }
            let questions = batch.questions.lock().expect("lock poisoned").clone();
            send(questions).await
        };
        let answers = batch.answers.get_or_init(|| send).await.as_ref().map_err(Error::clone)?;
        answers.get(position).cloned().unwrap_or_else(|| Err(Error::internal("a batch lacks an answer")))
    }

    fn join(&self, question: Q) -> (Arc<Batch<Q, A>>, usize) {
        let mut open = self.open.lock().expect("lock poisoned");
        let batch = open
            .get_or_insert_with(|| Arc::new(Batch { questions: Mutex::default(), answers: OnceCell::new() }));
        let batch = batch.clone();
        let mut questions = batch.questions.lock().expect("lock poisoned");
        let position = questions.iter().position(|known| *known == question).unwrap_or_else(|| {
            questions.push(question);
            questions.len() - 1
        });
        open.take_if(|_| questions.len() >= self.count_max || batch.answers.initialized());
        drop(questions);
        (batch, position)
    }
}

#[cfg(test)]
mod tests {
    use env::time::{Duration, now, sleep};
    use futures::future::join_all;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_lookup_is_answered_by_a_batch_that_is_sent_after_it() {
        let (batches, sizes) = (&Batches::new(8), &Mutex::new(Vec::new()));
        let ask = |number: u64| async move {
            sleep(Duration::from_millis(number)).await;
            let asked = now();
            let send = |questions: Vec<u64>| async move {
                sizes.lock().unwrap().push(questions.len());
                let answers = Vec::from_iter(questions.into_iter().map(|question| Ok((question, now()))));
                sleep(Duration::from_millis(100)).await;
                Ok(answers)
            };
            let (question, read) = batches.ask(number % 20, send).await.unwrap();
            assert!(question == number % 20 && read >= asked);
        };
        join_all((0..21).map(ask)).await;
        assert_eq!(*sizes.lock().unwrap(), [1, 8, 8, 4]);
    }
}
