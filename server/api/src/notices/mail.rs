//! Sends emails through the configured mail server.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use client::Cluster;
use env::time::timeout;
use env::{Env, Random};
use lettre::message::Mailbox;
use lettre::message::header::{ContentType, MIME_VERSION_1_0};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{self, SMTP_PORT, SUBMISSION_PORT, SUBMISSIONS_PORT};
use lettre::{Address, Message};
use net::ServerTrust;
use proto::inbox::{InboxChange, OutgoingMail};
use types::{Error, ErrorKind, Login, Result, reason};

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
    host: String,
    port: u16,
    tls: Tls,
    trust: ServerTrust,
    login: Option<Credentials>,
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
    pub fn new(env: &Env, server: MailServer) -> Result<Self> {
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
        // The library takes no verifier, so `submit` checks the certificate. The handshake's signature is still checked.
        let tls = || {
            let builder = TlsParameters::builder(host.to_owned()).dangerous_accept_invalid_certs(true);
            builder.build().map_err(|e| bad().context(e))
        };
        let (tls, default_port) = match scheme {
            "smtps" => (Tls::Wrapper(tls()?), SUBMISSIONS_PORT),
            "smtp" if host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback()) => {
                (Tls::None, SMTP_PORT)
            }
            "smtp" => (Tls::Required(tls()?), SUBMISSION_PORT),
            _ => return Err(bad()),
        };
        Ok(Self {
            host: host.to_owned(),
            port: port.unwrap_or(default_port),
            tls,
            trust: ServerTrust::new(env, authorities.as_deref())?,
            login: login.map(|(name, password)| Credentials::new(name, password)),
            from,
            random: env.random.clone(),
            cluster: None,
        })
    }

    /// Sends only what this cluster may.
    #[must_use]
    pub fn of(self, cluster: Arc<Cluster>) -> Self {
        Self { cluster: Some(cluster), ..self }
    }

    /// Sends an email that nobody waits for. If the server cannot take it now, the account's outbox keeps it.
    pub async fn send_or_queue(&self, cluster: &Cluster, login: &Login, mail: OutgoingMail) -> Result<()> {
        if let Some(to) = &mail.to {
            match self.send(to, &mail.subject, mail.text.clone()).await {
                Err(e) if e.kind() != ErrorKind::Invalid => {
                    tracing::debug!(%login, "an email is queued: {e}")
                }
                done => return done,
            }
        }
        cluster.change_inbox(login, InboxChange::Post(mail)).await
    }

    /// Sends an email. `Invalid` for a malformed address, or if the server refuses this email for good; `Unavailable` if
    /// another attempt may succeed.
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
        let late = |_| {
            Error::unavailable(format!("the mail server did not answer within {} s", MAIL_TIMEOUT.as_secs()))
        };
        timeout(MAIL_TIMEOUT, self.submit(email)).await.map_err(late)?
    }

    async fn submit(&self, email: Message) -> Result<()> {
        let refused =
            |e: smtp::Error| Error::unavailable(format!("the mail server did not accept the email: {e}"));
        // Servers distrust a client that greets them as `[127.0.0.1]`, the library's default.
        let hello = ClientId::Domain(self.from.email.domain().to_owned());
        let wrapper = if let Tls::Wrapper(tls) = &self.tls { Some(tls.clone()) } else { None };
        let server = (self.host.as_str(), self.port);
        let mut connection = AsyncSmtpConnection::connect_tokio1(server, None, &hello, wrapper, None)
            .await
            .map_err(refused)?;
        if let Tls::Required(tls) = &self.tls {
            connection.starttls(tls.clone(), &hello).await.map_err(refused)?;
        }
        // Nothing but the greeting may be sent before this.
        if !matches!(self.tls, Tls::None) {
            let chain = connection.certificate_chain().map_err(refused)?;
            self.trust.check(&self.host, chain).map_err(|e| e.context("the mail server"))?;
        }
        if let Some(login) = &self.login {
            connection.auth(DEFAULT_MECHANISMS, login).await.map_err(refused)?;
        }
        connection.send(email.envelope(), &email.formatted()).await.map_err(|e| match e.is_permanent() {
            true => Error::invalid(format!("the mail server refused the email: {e}"))
                .because(reason::mail_refused()),
            false => refused(e),
        })?;
        connection.abort().await;
        Ok(())
    }
}

/// Parses an email address, such as `ann@example.org`.
pub fn read_address(text: &str) -> Result<Address> {
    text.parse().map_err(|e| {
        Error::invalid(format!("{text:?} is not a valid email address: {e}"))
            .because(reason::address_not_valid())
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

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
        Mailer::new(&Env::simulated(1), server)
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
                "RCPT TO:<gone@example.org>" => "550 no such user\r\n",
                "RCPT TO:<busy@example.org>" => "451 try later\r\n",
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

    #[tokio::test]
    async fn only_a_permanent_refusal_is_final() {
        for (to, want) in
            [("gone@example.org", ErrorKind::Invalid), ("busy@example.org", ErrorKind::Unavailable)]
        {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mailer = mailer(server(&format!("smtp://{}", listener.local_addr().unwrap()))).unwrap();
            let server_task = env::task::spawn(receive_email(listener));
            assert_eq!(mailer.send(to, "a", String::new()).await.unwrap_err().kind(), want);
            server_task.await.unwrap();
        }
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
