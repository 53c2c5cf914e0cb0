//! Sends invitation emails through the configured mail server.

use std::fmt;

use lettre::message::Mailbox;
use lettre::message::header::ContentType;
use lettre::transport::smtp::authentication::Credentials;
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
}

/// Sends email.
pub struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Mailbox,
}

impl fmt::Debug for Mailer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Mailer(from {})", self.from)
    }
}

impl Mailer {
    /// `Invalid` for malformed settings. Does not connect until the first email.
    pub fn new(server: MailServer) -> Result<Self> {
        let MailServer { address, login, from } = server;
        let from = from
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
        let builder = match scheme {
            "smtps" => AsyncSmtpTransport::<Tokio1Executor>::relay(host),
            "smtp" if ["localhost", "127.0.0.1", "::1"].contains(&host) => {
                Ok(AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(host))
            }
            "smtp" => AsyncSmtpTransport::<Tokio1Executor>::starttls_relay(host),
            _ => return Err(bad()),
        };
        let mut builder = builder.map_err(|_| bad())?.timeout(Some(MAIL_TIMEOUT));
        if let Some(port) = port {
            builder = builder.port(port);
        }
        if let Some((name, password)) = login {
            builder = builder.credentials(Credentials::new(name, password));
        }
        Ok(Self { transport: builder.build(), from })
    }

    /// Sends an email. `Invalid` for a malformed address; `Unavailable` if the server rejects it.
    pub async fn send(&self, to: &str, subject: &str, text: String) -> Result<()> {
        let to = Mailbox::new(None, read_address(to)?);
        let email = Message::builder().from(self.from.clone()).to(to).subject(subject);
        let email = email.header(ContentType::TEXT_PLAIN).body(text);
        let email = email.map_err(|e| Error::internal(format!("cannot compose the email: {e}")))?;
        let sent = self.transport.send(email).await;
        sent.map(drop)
            .map_err(|e| Error::unavailable(format!("the mail server did not accept the email: {e}")))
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
        MailServer { address: address.to_owned(), login: None, from: "CloudSync <files@example.org>".into() }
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
            assert_eq!(Mailer::new(server(address)).is_ok(), want, "{address}");
        }
        assert!(Mailer::new(MailServer { from: "nobody".into(), ..server("smtp://localhost") }).is_err());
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
        let mailer = Mailer::new(server(&address)).unwrap();
        // An attempted header injection stays in the subject.
        mailer.send("ann@example.org", "Änn\r\nBcc: bob@example.org", "open this".into()).await.unwrap();
        let transcript = server_task.await.unwrap();
        assert!(
            transcript.contains("RCPT TO:<ann@example.org>") && transcript.contains("open this"),
            "{transcript}"
        );
        assert!(!transcript.contains("\nBcc:") && !transcript.contains("RCPT TO:<bob"), "{transcript}");
        let error = mailer.send("ann@example.org>\r\nRCPT TO:<bob@example.org", "a", String::new()).await;
        assert_eq!(error.unwrap_err().kind(), ErrorKind::Invalid);
    }
}
