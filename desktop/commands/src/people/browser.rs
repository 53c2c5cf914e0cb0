//! Browser sign-in, through a local redirect or a pasted URL.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use client::{BrowserSignIn, ClusterLine};
use device::BROWSER_SIGN_IN_TIMEOUT;
use env::Env;
use net::{Client, Page, PageServer, Transport};
use proto::accounts::{Proof, SignedIn};
use tokio::sync::watch;
use types::{Error, Result};

use super::ask::ask;

/// The redirect port. It is fixed because some providers require an exact redirect URI.
const PORT: u16 = 7409;

/// Sends the user to the provider and waits for the redirect.
pub async fn sign_in(
    env: &Env,
    client: &Client,
    line: &ClusterLine,
    device: &str,
    paste: bool,
) -> Result<SignedIn> {
    let proof = if paste {
        proof_from_paste(env, client, line, device).await?
    } else {
        proof_from_redirect(env, client, line, device).await?
    };
    client::sign_in(client, &line.endpoints, Transport::Quic, &proof).await
}

async fn proof_from_paste(env: &Env, client: &Client, line: &ClusterLine, device: &str) -> Result<Proof> {
    let sign_in = BrowserSignIn::new(&env.random, format!("http://127.0.0.1:{PORT}/"));
    let url = sign_in.url(client, &line.endpoints, Transport::Quic).await?;
    let address = ask(&format!(
        "Open this in a browser, on any machine:\n\n  {url}\n\nWhen you have signed in it shows a page that cannot be loaded. \
         Paste the address of that page: "
    ))?;
    let other = || Err(Error::invalid("this is not the redirect URL: copy the whole address"));
    sign_in.read(&address, device).unwrap_or_else(other)
}

async fn proof_from_redirect(env: &Env, client: &Client, line: &ClusterLine, device: &str) -> Result<Proof> {
    let (found, mut receiver) = watch::channel(None);
    let sign_in = Arc::new(std::sync::OnceLock::<BrowserSignIn>::new());
    let (known, name) = (sign_in.clone(), device.to_owned());
    let show = Arc::new(move |path: &str, query: &str| {
        let answer = known.get().filter(|_| path == "/")?.read(query, &name);
        let is_good = matches!(answer, Some(Ok(_)));
        let text = match &answer {
            Some(Ok(_)) => "You can close this page and return to the terminal.\n".to_owned(),
            Some(Err(e)) => format!("{}\n", e.message()),
            None => "This belongs to another sign-in: open the most recent address that cloudsync printed.\n"
                .to_owned(),
        };
        // Accept only the first redirect.
        found.send_if_modified(|found| {
            let is_first = found.is_none() && answer.is_some();
            if is_first {
                *found = answer;
            }
            is_first
        });
        Some(Page { is_good, text })
    });
    let at = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let server = match PageServer::start(at(PORT), show.clone()).await {
        Ok(server) => server,
        // Another sign-in is using the port.
        Err(_) => PageServer::start(at(0), show).await?,
    };
    let pending = BrowserSignIn::new(&env.random, format!("http://{}/", server.address()));
    let url = pending.url(client, &line.endpoints, Transport::Quic).await?;
    let _ = sign_in.set(pending); // Set only here.
    eprintln!(
        "Sign in with your browser:\n\n  {url}\n\nNo browser on this machine? Stop this and add --paste."
    );
    let timed_out = |_| Err(Error::unavailable("sign-in timed out after ten minutes: begin again"));
    let redirected = env::time::timeout(BROWSER_SIGN_IN_TIMEOUT, async {
        let found =
            receiver.wait_for(Option::is_some).await.map_err(|_| Error::internal("the page is gone"))?;
        found.clone().expect("wait_for returned a value")
    });
    redirected.await.unwrap_or_else(timed_out)
}
