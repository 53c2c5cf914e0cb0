//! A front end's HTTPS certificate, reloaded whenever its files change.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use env::Env;
use env::task::JoinHandle;
use net::{AcmeChallenges, HttpCertificate};
use tracing::{info, warn};
use types::{Error, Millis, Result};

use crate::limits::WEB_CERTIFICATE_CHECK_PERIOD;

/// The certificates of a node's front ends, by front end. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Certificates(Arc<Mutex<BTreeMap<&'static str, HttpCertificate>>>);

impl Certificates {
    /// Records a front end's certificate, if it has one.
    pub(crate) fn add(&self, front_end: &'static str, certificate: Option<&HttpCertificate>) {
        let shown = certificate.map(|certificate| (front_end, certificate.clone()));
        self.0.lock().expect("lock poisoned").extend(shown);
    }

    /// When each expires.
    pub(crate) fn expiries(&self) -> Vec<(&'static str, Millis)> {
        let all = self.0.lock().expect("lock poisoned");
        all.iter().filter_map(|(front_end, shown)| Some((*front_end, shown.expires()?))).collect()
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
