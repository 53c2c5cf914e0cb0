//! The HTTP server on real sockets.

use futures::stream::{self, StreamExt};
use http::HeaderMap;
use http_body_util::{Full, StreamBody};
use hyper::body::Frame;
use hyper::client::conn::http2;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;
use crate::limits::GATEWAY_STALL_TIMEOUT;

const SLOW_SECONDS: u64 = 3 * GATEWAY_STALL_TIMEOUT.as_secs();

struct Echo;

#[async_trait]
impl HttpService for Echo {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let frame = |bytes: &'static [u8]| Ok(Frame::data(Bytes::from_static(bytes)));
        match request.uri().path() {
            "/none" => return None,
            path @ ("/endless" | "/hang-up") => {
                if path == "/hang-up" {
                    request.extensions().get::<Hangup>()?.hang_up();
                }
                let frames = stream::repeat_with(move || frame(&[0; 1 << 16]));
                return Some(Response::new(StreamBody::new(frames).boxed_unsync()));
            }
            "/slow" => {
                let seconds = stream::iter(0..SLOW_SECONDS).then(|_| time::sleep(Duration::from_secs(1)));
                return Some(Response::new(
                    StreamBody::new(seconds.map(move |()| frame(b"x"))).boxed_unsync(),
                ));
            }
            _ => {}
        }
        let body = request.into_body().collect().await.ok()?.to_bytes();
        let text = [&body[..], if from.is_secure { b" secure" } else { b" plain" }].concat();
        Some(Response::new(Full::new(Bytes::from(text)).map_err(Into::into).boxed_unsync()))
    }
}

async fn exchange(server: &HttpServer, request: &[u8]) -> String {
    let mut socket = TcpStream::connect(server.address()).await.unwrap();
    socket.write_all(request).await.unwrap();
    let mut answer = Vec::new();
    let _ = socket.read_to_end(&mut answer).await;
    String::from_utf8(answer).unwrap()
}

async fn server() -> HttpServer {
    HttpServer::start("127.0.0.1:0".parse().unwrap(), None, Arc::new(Echo)).await.unwrap()
}

#[tokio::test]
async fn requests_are_answered() {
    let server = server().await;
    let post = b"POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 2\r\n\r\nhi";
    assert!(exchange(&server, post).await.ends_with("\r\n\r\nhi plain"));
    assert_eq!(exchange(&server, b"GET /none HTTP/1.1\r\nhost: x\r\n\r\n").await, "");
}

#[tokio::test]
async fn a_hangup_ends_an_endless_response() {
    let answer = exchange(&server().await, b"GET /hang-up HTTP/1.1\r\nhost: x\r\n\r\n").await;
    assert!(!answer.ends_with("\r\n0\r\n\r\n"), "it does not look complete");
}

#[tokio::test]
async fn a_port_that_was_given_its_certificate_serves_no_plain_http() {
    let env = env::Env::simulated(1);
    let (pem, key) = crate::own_certificate::create(&env, &["localhost".to_owned()]).unwrap();
    let (own, given) = (HttpCertificate::own(&env, &pem, &key), HttpCertificate::new(&env, &pem, &key));
    for (certificate, want) in [(own.unwrap(), "HTTP/1.1 200"), (given.unwrap(), "HTTP/1.1 421")] {
        let address = "127.0.0.1:0".parse().unwrap();
        let server = HttpServer::start(address, Some(&certificate), Arc::new(Echo)).await.unwrap();
        let answer = exchange(&server, b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await;
        assert!(answer.starts_with(want), "{answer}");
    }
}

/// The clock is paused and advances when all tasks are idle.
#[tokio::test(start_paused = true)]
async fn idle_connections_are_closed() {
    let server = server().await;
    // The first two could still become HTTP/2, and the library waits for that without a timeout.
    for start in ["", "P", "GET / HTTP/1.1\r\nhost:"] {
        assert!(!exchange(&server, start.as_bytes()).await.contains("200"));
    }
}

#[tokio::test]
async fn a_stopping_server_accepts_no_new_requests() {
    let server = server().await;
    server.stop().await;
    assert!(TcpStream::connect(server.address()).await.is_err());
}

#[track_caller]
fn check_behind(from: &str, forwarded: &[&str], want: &str) {
    let (proxies, address) = (["10.0.0.2/31"].map(|ip| ip.parse().unwrap()), from.parse().unwrap());
    let line = |text: &&str| (http::HeaderName::from_static("x-forwarded-for"), text.parse().unwrap());
    let mut headers = HeaderMap::new();
    headers.extend(forwarded.iter().map(line));
    let peer = HttpPeer { address: SocketAddr::new(address, 7), is_secure: false, is_relayed: false };
    let found = peer.behind(&proxies, &headers);
    let via = if found.is_relayed { "via " } else { "" };
    assert_eq!(format!("{via}{}", found.address.ip()), want, "{from} {forwarded:?}");
}

#[test]
fn trusted_proxies_identify_their_clients() {
    check_behind("192.0.2.1", &[], "192.0.2.1");
    check_behind("192.0.2.1", &["198.51.100.1"], "via 192.0.2.1");
    check_behind("10.0.0.2", &["198.51.100.1"], "198.51.100.1");
    check_behind("10.0.0.2", &["1.1.1.1, 198.51.100.1", "10.0.0.3"], "via 198.51.100.1");
    check_behind("10.0.0.2", &["198.51.100.1", "10.0.0.3"], "198.51.100.1");
    check_behind("10.0.0.2", &["10.0.0.3"], "10.0.0.3");
    check_behind("::ffff:10.0.0.2", &["[2001:db8::1]:4711"], "2001:db8::1");
    check_behind("10.0.0.2", &["198.51.100.1, unknown"], "via 10.0.0.2");
    check_behind("10.0.0.2", &[], "via 10.0.0.2");
}

/// Keeps a paused clock from advancing while packets are on their way.
async fn in_no_time<T>(future: impl Future<Output = T>) -> T {
    let mut future = std::pin::pin!(future);
    loop {
        tokio::select! {
            output = &mut future => return output,
            () = tokio::task::yield_now() => {}
        }
    }
}

/// Waits until the server holds no connection.
async fn expect_all_closed(server: &HttpServer) {
    // The listener holds one slot for its next connection.
    let all = server.port.slots.acquire_many(server.port.limits.connection_count_max as u32 - 1);
    assert!(time::timeout(GATEWAY_STALL_TIMEOUT * 10, all).await.is_ok(), "a connection is still open");
}

/// Gets the head of a response over HTTP/2. The connection lasts as long as the sender.
async fn ask_http2(
    server: &HttpServer,
    path: &str,
    ping_period: Option<Duration>,
) -> (http2::SendRequest<Full<Bytes>>, Response<Incoming>) {
    let socket = TokioIo::new(in_no_time(TcpStream::connect(server.address())).await.unwrap());
    let mut client = http2::Builder::new(TokioExecutor::new());
    client.timer(TokioTimer::new()).keep_alive_interval(ping_period).keep_alive_while_idle(true);
    let (mut sender, connection) =
        client.keep_alive_timeout(GATEWAY_STALL_TIMEOUT * 20).handshake(socket).await.unwrap();
    env::task::spawn(async move { drop(connection.await) });
    let response = in_no_time(
        sender.send_request(Request::get(format!("http://x{path}")).body(Full::default()).unwrap()),
    )
    .await;
    (sender, response.unwrap())
}

#[tokio::test(start_paused = true)]
async fn an_unused_http2_connection_is_closed_despite_its_pings() {
    let server = server().await;
    let (_sender, response) = ask_http2(&server, "/", Some(Duration::from_secs(5))).await;
    assert_eq!(in_no_time(response.into_body().collect()).await.unwrap().to_bytes(), " plain");
    expect_all_closed(&server).await;
}

#[tokio::test(start_paused = true)]
async fn an_http2_download_that_nobody_reads_is_dropped() {
    let server = server().await;
    let _open = ask_http2(&server, "/endless", None).await;
    expect_all_closed(&server).await;
}

#[tokio::test(start_paused = true)]
async fn http1_connections_that_are_unused_or_unread_are_closed() {
    let (server, mut open) = (server().await, Vec::new());
    for path in ["/", "/endless"] {
        let mut socket = in_no_time(TcpStream::connect(server.address())).await.unwrap();
        socket.write_all(format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").as_bytes()).await.unwrap();
        assert_eq!(in_no_time(socket.read_u8()).await.unwrap(), b'H');
        open.push(socket);
    }
    expect_all_closed(&server).await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_download_outlasts_every_deadline() {
    let server = server().await;
    let (_sender, response) = ask_http2(&server, "/slow", None).await;
    let size = response.into_body().collect().await.unwrap().to_bytes().len();
    assert_eq!(size as u64, SLOW_SECONDS);
}

struct ThreeSlots;

#[async_trait]
impl HttpService for ThreeSlots {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        Echo.answer(from, request).await
    }

    fn limits(&self) -> HttpLimits {
        HttpLimits { connection_count_max: 3, ..Echo.limits() }
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_port_closes_unused_connections_and_keeps_busy_ones() {
    let server = HttpServer::start("127.0.0.1:0".parse().unwrap(), None, Arc::new(ThreeSlots)).await.unwrap();
    let mut open = Vec::new();
    for path in ["/", "/", "/slow"] {
        let mut socket = in_no_time(TcpStream::connect(server.address())).await.unwrap();
        socket.write_all(format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").as_bytes()).await.unwrap();
        assert_eq!(in_no_time(socket.read_u8()).await.unwrap(), b'H');
        open.push(socket);
    }
    time::sleep(GATEWAY_IDLE_TIMEOUT / 2).await;
    assert_eq!(server.port.slots.available_permits(), 1, "the download and the listener hold the others");
}
