//! A front end's HTTPS certificate: from files, which are reloaded whenever they change, or the node's own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use env::Env;
use env::task::JoinHandle;
use net::{AcmeChallenges, HttpCertificate, own_certificate};
use tracing::{info, warn};
use types::{Error, Millis, Result};

use crate::config::NodeConfig;
use crate::limits::WEB_CERTIFICATE_CHECK_PERIOD;

/// The certificates of a node's front ends, by front end. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Certificates {
    shown: Arc<Mutex<BTreeMap<&'static str, HttpCertificate>>>,
    failed_order_count: Arc<AtomicU32>,
}

impl Certificates {
    /// Records a front end's certificate, if it has one.
    pub(crate) fn add(&self, front_end: &'static str, certificate: Option<&HttpCertificate>) {
        let shown = certificate.map(|certificate| (front_end, certificate.clone()));
        self.shown.lock().expect("lock poisoned").extend(shown);
    }

    /// When each expires.
    pub(crate) fn expiries(&self) -> Vec<(&'static str, Millis)> {
        let all = self.shown.lock().expect("lock poisoned");
        all.iter().filter_map(|(front_end, shown)| Some((*front_end, shown.expires()?))).collect()
    }

    /// Records how many orders by ACME have failed since the last certificate.
    pub(crate) fn note_failed_orders(&self, count: u32) {
        self.failed_order_count.store(count, Relaxed);
    }

    pub(crate) fn failed_order_count(&self) -> u32 {
        self.failed_order_count.load(Relaxed)
    }
}

/// The node's own certificate, if a port needs it. People pin it, so it is replaced only if it cannot serve.
pub(crate) fn load_own(env: &Env, config: &NodeConfig) -> Result<Option<HttpCertificate>> {
    let Some(path) = config.own_certificate_file() else { return Ok(None) };
    let (key_path, names) =
        (path.with_extension("key"), config.own_certificate_names(&env::process::host_name()));
    let (mut pem, key) = (read_if_there(env, &path)?, read_if_there(env, &key_path)?);
    let shown = match HttpCertificate::own(env, &pem, &key) {
        Ok(shown) if own_certificate::is_fit(&pem, &names, env.clock.wall()) => shown,
        _ => {
            if !pem.is_empty() {
                warn!(
                    "replacing {}, which lacks one of the names {}, is near its end or is damaged: clients that trust \
                     it need the new one",
                    path.display(),
                    names.join(", ")
                );
            }
            let (new, key) = own_certificate::create(env, &names)?;
            for (file, text) in [(&key_path, &key), (&path, &new)] {
                env.disk
                    .write_atomic(file, text.as_bytes())
                    .map_err(|e| Error::from(e).context(file.display()))?;
            }
            pem = new;
            HttpCertificate::own(env, &pem, &key)?
        }
    };
    let fingerprint = own_certificate::fingerprint(&pem).unwrap_or_default();
    info!(
        "HTTPS uses this node's own certificate, {}, with the SHA-256 fingerprint {fingerprint}",
        path.display()
    );
    Ok(Some(shown))
}

/// Empty if the file is missing. Any other failure must not cost a certificate that people trust.
fn read_if_there(env: &Env, path: &Path) -> Result<String> {
    match env.disk.read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(String::new()),
        Err(e) => Err(Error::from(e).context(path.display())),
    }
}

/// A front end's certificate.
pub struct Certificate {
    shown: HttpCertificate,
    files: Files,
    text: (String, String),
}

/// A certificate and its key.
struct Files {
    env: Env,
    certificate: PathBuf,
    key: PathBuf,
}

impl Files {
    fn read(&self) -> Result<(String, String)> {
        let text = |path: &PathBuf| {
            let bytes = self.env.disk.read(path).map_err(|e| Error::from(e).context(path.display()))?;
            let text = String::from_utf8(bytes);
            text.map_err(|_| Error::invalid(format!("{} is not text (PEM)", path.display())))
        };
        Ok((text(&self.certificate)?, text(&self.key)?))
    }
}

impl Certificate {
    /// Reads the certificate and its key; `None` if none is configured.
    pub fn read(env: &Env, certificate: Option<&PathBuf>, key: Option<&PathBuf>) -> Result<Option<Self>> {
        let (Some(certificate), Some(key)) = (certificate, key) else { return Ok(None) };
        let files = Files { env: env.clone(), certificate: certificate.clone(), key: key.clone() };
        let text = files.read()?;
        let shown = HttpCertificate::new(env, &text.0, &text.1)?;
        Ok(Some(Self { shown, files, text }))
    }

    /// Lets its port prove names for another port's certificate.
    pub(crate) fn answering(self, challenges: Arc<dyn AcmeChallenges>) -> Result<Self> {
        let shown = HttpCertificate::awaited(&self.files.env, challenges);
        shown.replace(&self.text.0, &self.text.1)?;
        Ok(Self { shown, ..self })
    }

    /// The certificate for the HTTP server.
    pub fn shown(&self) -> &HttpCertificate {
        &self.shown
    }

    /// Spawns a task that reloads the files when they change.
    pub fn keep(self) -> JoinHandle<()> {
        env::task::spawn(async move {
            let Self { shown, files, mut text } = self;
            loop {
                env::time::sleep(WEB_CERTIFICATE_CHECK_PERIOD).await;
                let replaced = files.read().and_then(|found| {
                    if found != text {
                        shown.replace(&found.0, &found.1)?;
                        info!("now serving the certificate in {}", files.certificate.display());
                        text = found;
                    }
                    Ok(())
                });
                if let Err(e) = replaced {
                    warn!("keeping the previous certificate: {e}");
                }
            }
        })
    }
}
