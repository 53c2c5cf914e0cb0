//! Sends emails through the configured mail server.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use client::Cluster;
use env::Random;
use env::time::timeout;
use lettre::message::Mailbox;
use lettre::message::header::{ContentType, MIME_VERSION_1_0};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{self, SMTP_PORT, SUBMISSION_PORT, SUBMISSIONS_PORT};
use lettre::{Address, AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use types::{Error, Result};

use crate::limits::MAIL_TIMEOUT;

/// SMTP server settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MailServer {
    /// `smtps://` for implicit TLS, or `smtp://` for STARTTLS, which is mandatory except on localhost.
    pub address: String,
    /// SMTP user name and password, if required.
    pub login: Option<(String, String)>,
    /// The sender: `CloudSync <files@example.org>`.
    pub from: String,
    /// Certificates (PEM) to trust in addition to the public roots.
    pub authorities: Option<String>,
}

/// Sends email.
pub struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Mailbox,
    random: Random,
    /// The cluster that it sends for, unless that is a rehearsal.
    cluster: Option<Arc<Cluster>>,
}

impl fmt::Debug for Mailer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Mailer(from {})", self.from)
    }
}

impl Mailer {
    /// `Invalid` for malformed settings. Does not connect until the first email.
    pub fn new(random: Random, server: MailServer) -> Result<Self> {
        let MailServer { address, login, from, authorities } = server;
        let from: Mailbox = from
            .parse()
            .map_err(|e| Error::invalid(format!("{from:?} is not a valid email address: {e}")))?;
        let bad = || {
            Error::invalid(format!("{address:?} is not a mail server URL such as smtps://mail.example.org"))
        };
        let (scheme, authority) = address.trim_end_matches('/').split_once("://").ok_or_else(bad)?;
        let (host, port) = match authority.rsplit_once(':') {
            Some((host, port)) if !port.ends_with(']') => (host, Some(port.parse().map_err(|_| bad())?)),
            _ => (authority, None),
        };
        let host = host.trim_matches(['[', ']']);
        let tls = || tls_parameters(host, authorities.as_deref()).map_err(|e| bad().context(e));
        let (tls, default_port) = match scheme {
            "smtps" => (Tls::Wrapper(tls()?), SUBMISSIONS_PORT),
            "smtp" if host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback()) => {
                (Tls::None, SMTP_PORT)
            }
            "smtp" => (Tls::Required(tls()?), SUBMISSION_PORT),
            _ => return Err(bad()),
        };
        // Servers distrust a client that greets them as `[127.0.0.1]`, the library's default.
        let mut builder = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(host)
            .tls(tls)
            .port(port.unwrap_or(default_port))
            .hello_name(ClientId::Domain(from.email.domain().to_owned()));
        if let Some((name, password)) = login {
            builder = builder.credentials(Credentials::new(name, password));
        }
        Ok(Self { transport: builder.build(), from, random, cluster: None })
    }

    /// Sends only what this cluster may.
    #[must_use]
    pub fn of(self, cluster: Arc<Cluster>) -> Self {
        Self { cluster: Some(cluster), ..self }
    }

    /// Sends an email. `Invalid` for a malformed address; `Unavailable` if the server rejects it.
    pub async fn send(&self, to: &str, subject: &str, text: String) -> Result<()> {
        let to = Mailbox::new(None, read_address(to)?);
        if let Some(cluster) = &self.cluster {
            cluster.may_send().await?;
        }
        let email = Message::builder().from(self.from.clone()).to(to).subject(subject);
        // Gmail refuses an email without an id.
        let id = format!("<{:032x}@{}>", u128::from_le_bytes(self.random.bytes()), self.from.email.domain());
        let email =
            email.message_id(Some(id)).header(MIME_VERSION_1_0).header(ContentType::TEXT_PLAIN).body(text);
        let email = email.map_err(|e| Error::internal(format!("cannot compose the email: {e}")))?;
        // The library's own timeout covers only connecting.
        let late = |_| {
            Error::unavailable(format!("the mail server did not answer within {} s", MAIL_TIMEOUT.as_secs()))
        };
        let sent = timeout(MAIL_TIMEOUT, self.transport.send(email)).await.map_err(late)?;
        sent.map(drop)
            .map_err(|e| Error::unavailable(format!("the mail server did not accept the email: {e}")))
    }
}

fn tls_parameters(host: &str, authorities: Option<&str>) -> Result<TlsParameters, smtp::Error> {
    let builder = TlsParameters::builder(host.to_owned());
    match authorities {
        Some(pem) => builder.add_root_certificate(Certificate::from_pem(pem.as_bytes())?).build(),
        None => builder.build(),
    }
}

/// Parses an email address, such as `ann@example.org`.
pub fn read_address(text: &str) -> Result<Address> {
    text.parse().map_err(|e| Error::invalid(format!("{text:?} is not a valid email address: {e}")))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;
    use types::ErrorKind;

    use super::*;

    fn server(address: &str) -> MailServer {
        MailServer {
            address: address.to_owned(),
            login: None,
            from: "CloudSync <files@example.org>".into(),
            authorities: None,
        }
    }

    fn mailer(server: MailServer) -> Result<Mailer> {
        Mailer::new(Random::seeded(1), server)
    }

    #[tokio::test]
    async fn server_urls_are_validated() {
        for (address, want) in [
            ("smtps://mail.example.org", true),
            ("smtp://mail.example.org:587", true),
            ("smtp://[::1]:25", true),
            ("mail.example.org", false),
            ("http://mail.example.org", false),
            ("smtp://mail.example.org:port", false),
        ] {
            assert_eq!(mailer(server(address)).is_ok(), want, "{address}");
        }
        assert!(mailer(MailServer { from: "nobody".into(), ..server("smtp://localhost") }).is_err());
    }

    /// A fake SMTP server that accepts everything and returns what it received.
    async fn receive_email(listener: TcpListener) -> String {
        let (socket, _) = listener.accept().await.unwrap();
        let (reader, mut writer) = socket.into_split();
        let (mut lines, mut transcript, mut is_data) = (BufReader::new(reader).lines(), String::new(), false);
        writer.write_all(b"220 hello\r\n").await.unwrap();
        while let Some(line) = lines.next_line().await.unwrap() {
            transcript += &format!("{line}\n");
            is_data = (is_data || line == "DATA") && line != ".";
            let answer = match &line[..] {
                "DATA" => "354 go on\r\n",
                "QUIT" => break,
                _ if is_data => "",
                _ => "250 yes\r\n",
            };
            writer.write_all(answer.as_bytes()).await.unwrap();
            if line == "." {
                break;
            }
        }
        transcript
    }

    #[tokio::test]
    async fn an_email_is_submitted() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("smtp://{}", listener.local_addr().unwrap());
        let server_task = env::task::spawn(receive_email(listener));
        let mailer = mailer(server(&address)).unwrap();
        // An attempted header injection stays in the subject.
        mailer.send("ann@example.org", "Änn\r\nBcc: bob@example.org", "open this".into()).await.unwrap();
        let transcript = server_task.await.unwrap();
        assert!(
            transcript.contains("RCPT TO:<ann@example.org>") && transcript.contains("open this"),
            "{transcript}"
        );
        assert!(!transcript.contains("\nBcc:") && !transcript.contains("RCPT TO:<bob"), "{transcript}");
        for line in ["EHLO example.org\n", "\nMessage-ID: <", "\nMIME-Version: 1.0\n", "\nDate: "] {
            assert!(transcript.contains(line), "{line:?} is not in {transcript}");
        }
        let error = mailer.send("ann@example.org>\r\nRCPT TO:<bob@example.org", "a", String::new()).await;
        assert_eq!(error.unwrap_err().kind(), ErrorKind::Invalid);
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_server_is_given_up_on() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mailer = mailer(server(&format!("smtp://{}", listener.local_addr().unwrap()))).unwrap();
        let sending =
            env::task::spawn(async move { mailer.send("ann@example.org", "a", String::new()).await });
        let _connection = listener.accept().await.unwrap();
        let error = sending.await.unwrap().unwrap_err();
        assert!(error.message().contains("did not answer within 20 s"), "{error}");
    }
}
