//! Typed RPC: encodes requests and routes each method to its handler.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use proto::{Call, Method};
use types::{Error, Result};

use crate::{Caller, Reply, Request};

impl Request {
    /// Encodes `question` as a request with a raw body.
    pub fn of<Q: Call>(question: &Q, body: Bytes) -> Self {
        Self { method: Q::METHOD as u16, header: proto::encode(question), body }
    }
}

impl Reply {
    /// Encodes `answer` as a reply with a raw body.
    fn of<Q: Call>(answer: &Q::Answer, body: Bytes) -> Self {
        Self { header: Q::encode_answer(answer), body }
    }

    /// Decodes the response to a request of type `Q`; `Invalid` if it is malformed.
    pub fn answer<Q: Call>(&self) -> Result<Q::Answer> {
        Q::decode_answer(&self.header)
    }
}

type Handler<S> =
    Box<dyn for<'a> Fn(&'a S, &'a Caller, Request) -> BoxFuture<'a, Result<Reply>> + Send + Sync>;

/// The routing table of a server `S`: the only place that binds methods, requests and responses to handlers.
pub struct Routes<S> {
    handlers: BTreeMap<Method, Handler<S>>,
}

impl<S> fmt::Debug for Routes<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.handlers.keys()).finish()
    }
}

impl<S: Send + Sync + 'static> Routes<S> {
    /// Creates an empty table.
    #[allow(clippy::new_without_default, reason = "a server without routes is of no use")]
    pub fn new() -> Self {
        Self { handlers: BTreeMap::new() }
    }

    /// Registers `handler` for the method of `Q`. Panics if it already has one.
    pub fn on<Q: Call>(
        self,
        handler: impl for<'a> Fn(&'a S, &'a Caller, Q) -> BoxFuture<'a, Result<Q::Answer>> + Send + Sync + 'static,
    ) -> Self {
        self.on_request(Q::METHOD, move |server, caller, request| match proto::decode(&request.header) {
            Ok(question) => handler(server, caller, question)
                .map(|answer| Ok(Reply::of::<Q>(&answer?, Bytes::new())))
                .boxed(),
            Err(e) => std::future::ready(Err(e)).boxed(),
        })
    }

    /// Like [`Routes::on`], for a request and response with raw bodies.
    pub fn on_with_body<Q: Call>(
        self,
        handler: impl for<'a> Fn(&'a S, &'a Caller, Q, Bytes) -> BoxFuture<'a, Result<(Q::Answer, Bytes)>>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.on_request(Q::METHOD, move |server, caller, request| match proto::decode(&request.header) {
            Ok(question) => handler(server, caller, question, request.body)
                .map(|answer| answer.map(|(answer, body)| Reply::of::<Q>(&answer, body)))
                .boxed(),
            Err(e) => std::future::ready(Err(e)).boxed(),
        })
    }

    /// Registers `handler` for a method whose request is not a [`Call`].
    pub fn on_request(
        mut self,
        method: Method,
        handler: impl for<'a> Fn(&'a S, &'a Caller, Request) -> BoxFuture<'a, Result<Reply>>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        let before = self.handlers.insert(method, Box::new(handler));
        assert!(before.is_none(), "{method:?} has two handlers");
        self
    }

    /// Dispatches a request. A method without a handler is [`Error::unknown_method`].
    pub async fn dispatch(&self, server: &S, caller: &Caller, request: Request) -> Result<Reply> {
        let number = request.method;
        let handler = Method::from_number(number).and_then(|method| self.handlers.get(&method));
        match handler {
            Some(handler) => handler(server, caller, request).await,
            None => Err(Error::unknown_method(number)),
        }
    }

    /// The registered methods, by number.
    pub fn methods(&self) -> impl Iterator<Item = Method> {
        self.handlers.keys().copied()
    }
}

#[cfg(test)]
mod tests {
    use proto::cluster::{FetchMap, MapFetched};
    use proto::index::{FetchIndexStats, IndexStats};
    use types::{Epoch, ErrorKind, Identity, PartitionId};

    use super::*;
    use crate::Transport;

    struct Server(u64);

    impl Server {
        async fn fetch_map(&self, _caller: &Caller, question: FetchMap) -> Result<MapFetched> {
            if question.have.0 > self.0 {
                Err(Error::invalid("from the future"))
            } else {
                Ok(MapFetched { map: None })
            }
        }

        async fn stats(
            &self,
            _caller: &Caller,
            _: FetchIndexStats,
            body: Bytes,
        ) -> Result<(IndexStats, Bytes)> {
            Ok((IndexStats { chunks: self.0, ..IndexStats::default() }, body))
        }
    }

    fn routes() -> Routes<Server> {
        Routes::new()
            .on(|s: &Server, caller, q| s.fetch_map(caller, q).boxed())
            .on_with_body(|s: &Server, caller, q, body| s.stats(caller, q, body).boxed())
    }

    async fn ask(request: Request) -> Result<Reply> {
        let caller = Caller {
            identity: Identity::Anonymous,
            pass: None,
            acts_for: None,
            address: "127.0.0.1:1".parse().unwrap(),
            transport: Transport::Tcp,
            is_in_process: false,
        };
        routes().dispatch(&Server(7), &caller, request).await
    }

    #[tokio::test]
    async fn a_request_reaches_its_handler_and_gets_its_response() {
        let reply = ask(Request::of(&FetchMap { have: Epoch(7) }, Bytes::new())).await.unwrap();
        assert_eq!(reply.answer::<FetchMap>().unwrap(), MapFetched { map: None });
        let error = ask(Request::of(&FetchMap { have: Epoch(8) }, Bytes::new())).await.unwrap_err();
        assert_eq!(error.message(), "from the future");
    }

    #[tokio::test]
    async fn requests_and_responses_carry_raw_bodies() {
        let question = FetchIndexStats { partition: PartitionId(1) };
        let reply = ask(Request::of(&question, Bytes::from_static(b"body"))).await.unwrap();
        assert_eq!(reply.answer::<FetchIndexStats>().unwrap().chunks, 7);
        assert_eq!(&reply.body[..], b"body");
    }

    #[tokio::test]
    async fn unknown_or_garbled_calls_are_refused() {
        for (method, header) in
            [(0, &b""[..]), (u16::MAX, b""), (Method::Stat as u16, b""), (1, b""), (1, b"\xff\xff")]
        {
            let request = Request { method, header: Bytes::from_static(header), body: Bytes::new() };
            let error = ask(request).await.unwrap_err();
            assert_eq!(error == Error::unknown_method(method), method != 1, "{error}");
            let kind = error.kind();
            assert!(matches!(kind, ErrorKind::Invalid | ErrorKind::Corrupt), "{method} {header:?}: {kind:?}");
        }
    }

    #[test]
    #[should_panic(expected = "FetchMap has two handlers")]
    fn a_method_has_one_handler() {
        let _ = routes().on(|s: &Server, caller, q| s.fetch_map(caller, q).boxed());
    }
}
