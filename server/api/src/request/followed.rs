//! Words the error of a request whose path led into a shared folder with the path that was sent (I-DRIVE).

use std::sync::{Arc, OnceLock};

use axum::Json;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header;
use types::Path;

use crate::problem::Problem;

/// A request's path in its shared folder, and as it was sent.
#[derive(Clone, Debug, Default)]
pub struct Followed(Arc<OnceLock<(Path, Path)>>);

impl Followed {
    /// Only a request's first path counts.
    pub fn note(&self, inner: &Path, path: Path) {
        self.0.get_or_init(|| (inner.clone(), path));
    }
}

/// Wraps every handler.
pub async fn name_whole_path(mut request: Request, next: Next) -> Response {
    let followed = Followed::default();
    request.extensions_mut().insert(followed.clone());
    let mut response = next.run(request).await;
    if let Some((inner, path)) = followed.0.get().filter(|(inner, path)| inner != path)
        && let Some(problem) = response.extensions_mut().remove::<Problem>()
    {
        response.headers_mut().remove(header::CONTENT_LENGTH);
        *response.body_mut() = Json(problem.naming(inner, path)).into_response().into_body();
    }
    response
}
