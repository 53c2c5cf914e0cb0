//! Shows imported versions under the ids that they had in their source.
//!
//! Ids in the query and in headers are exchanged around all operations, so those know only ours. The two that have ids in
//! their documents do so themselves. An id of our own form is never taken for a source's, since two could then be equal.

use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method};
use percent_encoding::percent_decode_str;
use proto::imported_objects::{IMPORTED_FROM, NULL_VERSION, TranslateVersions, Translations};
use s3s::{S3Result, s3_error};
use types::{NamespaceId, ObjectKey, VersionId};

use super::app_state::AppState;
use super::error::to_s3_error;
use super::subject::Subject;
use super::{convert, links};

const COPY_SOURCE: &str = "x-amz-copy-source";

fn is_foreign(id: &str) -> bool {
    !id.is_empty() && id != NULL_VERSION && convert::id(id).is_none()
}

impl AppState {
    /// A bucket that cannot be found is left to the operation, which says so to those who may know.
    async fn imported_bucket(&self, bucket: &str) -> S3Result<Option<NamespaceId>> {
        match self.rules_of(bucket).await {
            Ok(rules) => Ok(rules.objects.settings.contains_key(IMPORTED_FROM).then_some(rules.id)),
            Err(e) if e.status_code().is_some_and(|status| status.is_client_error()) => Ok(None),
            Err(e) => Err(e),
        }
    }

    async fn translate(
        &self,
        namespace: NamespaceId,
        names: Vec<(ObjectKey, String)>,
        ids: Vec<VersionId>,
    ) -> S3Result<Translations> {
        let request = TranslateVersions { namespace, names, ids };
        self.sessions.gateway().cluster.ask(namespace.slot(), &request).await.map_err(to_s3_error)
    }

    /// Turns a source's id into ours. An unknown one becomes an id that no version has.
    pub async fn to_own_id(&self, (bucket, key): (&str, &str), id: &str) -> S3Result<String> {
        let found = if is_foreign(id) { self.imported_bucket(bucket).await? } else { None };
        let Some((namespace, key)) = found.zip(ObjectKey::parse(key).ok()) else { return Ok(id.to_owned()) };
        let own =
            self.translate(namespace, vec![(key, id.to_owned())], Vec::new()).await?.ids.pop().flatten();
        Ok(convert::version(own.unwrap_or(VersionId(u64::MAX)), false))
    }

    /// Gives those of our ids that are of imported versions their source's form.
    pub async fn show_source_ids(&self, bucket: &str, texts: Vec<&mut String>) -> S3Result<()> {
        let (ids, texts): (Vec<_>, Vec<_>) =
            texts.into_iter().filter_map(|it| Some((convert::id(it)?, it))).unzip();
        let found = if ids.is_empty() { None } else { self.imported_bucket(bucket).await? };
        let Some(namespace) = found else { return Ok(()) };
        for (text, name) in texts.into_iter().zip(self.translate(namespace, Vec::new(), ids).await?.names) {
            name.into_iter().filter(|name| is_foreign(name)).for_each(|name| *text = name);
        }
        Ok(())
    }

    /// Returns the headers in which the response may name an imported version, each with its bucket.
    pub async fn take_source_ids(&self, head: &mut Parts) -> S3Result<Vec<(&'static str, String)>> {
        let Subject { bucket: Some(bucket), key, .. } = Subject::of(self.sessions.config(), head) else {
            return Ok(Vec::new());
        };
        let (mut named, asked) = (Vec::new(), links::text(&head.uri, "versionId"));
        if let Some(id) = asked.as_ref().filter(|id| is_foreign(id)) {
            let own = self.to_own_id((&bucket, &percent_decode_str(&key).decode_utf8_lossy()), id).await?;
            let others =
                head.uri.query().unwrap_or_default().split('&').filter(|it| !it.starts_with("versionId="));
            let query = String::from_iter(others.map(|it| format!("&{it}")));
            if own != *id {
                let mut parts = head.uri.clone().into_parts();
                parts.path_and_query = format!("{}?versionId={own}{query}", head.uri.path()).parse().ok();
                head.uri = http::Uri::from_parts(parts).map_err(|_| s3_error!(InvalidURI))?;
            }
        }
        if let Some(source) = head.headers.get(COPY_SOURCE).and_then(|it| it.to_str().ok()).map(str::to_owned)
        {
            let (path, id) = source.split_once("?versionId=").unwrap_or((&source, ""));
            let whole = percent_decode_str(&path.replace('+', " ")).decode_utf8_lossy().into_owned();
            let place = whole.trim_start_matches('/').split_once('/').unwrap_or_default();
            let id = percent_decode_str(id).decode_utf8_lossy();
            let own = self.to_own_id(place, &id).await?;
            if own != id {
                let source = HeaderValue::from_bytes(format!("{path}?versionId={own}").as_bytes());
                head.headers.insert(COPY_SOURCE, source.map_err(|e| s3_error!(e, InternalError))?);
            }
            named.push(("x-amz-copy-source-version-id", place.0.to_owned()));
        }
        if asked.is_some() || [Method::GET, Method::HEAD].contains(&head.method) {
            named.push(("x-amz-version-id", bucket));
        }
        Ok(named)
    }

    /// Completes [`AppState::take_source_ids`].
    pub async fn give_source_ids(
        &self,
        named: Vec<(&'static str, String)>,
        headers: &mut HeaderMap,
    ) -> S3Result<()> {
        for (header, bucket) in named {
            let Some(mut id) = headers.get(header).and_then(|it| it.to_str().ok()).map(str::to_owned) else {
                continue;
            };
            self.show_source_ids(&bucket, vec![&mut id]).await?;
            headers.insert(
                header,
                HeaderValue::from_bytes(id.as_bytes()).map_err(|e| s3_error!(e, InternalError))?,
            );
        }
        Ok(())
    }
}
