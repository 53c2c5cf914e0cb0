//! SCIM 2.0 (RFC 7643 and 7644), through which an identity provider feeds the reconciler (I-ROSTER).
//!
//! Owns: the protocol's routes, and the order of this node's changes to one resource.
//! Knows nothing of: what a directory may change. Each request reads and changes accounts with its token's permissions.

mod feed;
mod filter;
mod groups;
mod locks;
mod patch;
mod refusal;
mod schema;
mod search;
#[cfg(test)]
mod tests;
mod users;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{FromRequestParts, Path, Request, State};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use net::HttpPeer;
use serde_json::{Value, json};

use crate::app::App;
use crate::limits::WEB_JSON_SIZE_MAX;
use crate::problem::{Problem, Reason};
use crate::request::input::read_body;
use crate::request::origin::public_url_of;
use crate::request::visitor::Visitor;
use feed::Feed;
use locks::Locks;
use patch::Edit;
use refusal::{Refusal, Result, reply};
use schema::{ResourceKind, field};
use search::Search;

const PREFIX: &str = "/scim/v2";

struct Scim {
    app: Arc<App>,
    /// A change reads a resource and writes it whole, so two at once could enable a leaver again.
    resources: Locks,
    identities: Arc<Locks>,
}

/// All routes below `/scim/v2`.
pub fn router(app: Arc<App>) -> Router {
    let scim = Arc::new(Scim { app, resources: Locks::default(), identities: Arc::default() });
    Router::new().route(&format!("{PREFIX}/{{*rest}}"), axum::routing::any(respond)).with_state(scim)
}

async fn respond(State(scim): State<Arc<Scim>>, request: Request) -> Response {
    let (mut head, body) = request.into_parts();
    let answer = async {
        let feed = scim.authenticate(&mut head).await?;
        let path = Path::<String>::from_request_parts(&mut head, &()).await;
        let path = path.map_err(|e| Problem::invalid(e.body_text()))?.0;
        Box::pin(scim.route(&feed, &head, &path, body)).await
    };
    answer.await.unwrap_or_else(IntoResponse::into_response)
}

impl Scim {
    async fn authenticate(&self, head: &mut Parts) -> Result<Feed> {
        let no_token = || {
            let text =
                "send a token from `cloudsync admin directory scim-token` as `Authorization: Bearer …`";
            Problem::new(Reason::SignInNeeded, text)
        };
        head.headers.remove(header::COOKIE);
        let peer = *head.extensions.get::<HttpPeer>().ok_or_else(no_token)?;
        let visitor = Visitor::from_request_parts(head, &self.app).await;
        let visitor = visitor.map_err(|e| if e.code() == Reason::SignInNeeded { no_token() } else { e })?;
        let claims = self.app.session_claims(&visitor).ok_or_else(no_token)?;
        if !claims.is_provisioner() && !claims.is_administrator() {
            return Err(Problem::new(Reason::Denied, no_token().detail()).into());
        }
        let url = public_url_of(self.app.config.address.as_deref(), peer, &head.headers) + PREFIX;
        let (node, identities) = (self.app.config.cluster.clone(), self.identities.clone());
        Ok(Feed { visitor, node, identities, tenant: claims.tenant, url })
    }

    async fn route(&self, feed: &Feed, head: &Parts, path: &str, body: Body) -> Result<Response> {
        let path = path.trim_end_matches('/');
        let (endpoint, id) = path.split_once('/').map_or((path, None), |(first, id)| (first, Some(id)));
        let (kind, method) = (ResourceKind::at(endpoint), head.method.as_str());
        let Some(kind) = kind else {
            return Ok(reply(
                StatusCode::OK,
                &match (method, endpoint) {
                    ("POST", ".search") => {
                        Search::new(&read_json(body).await?)?.list(feed, &ResourceKind::ALL).await?
                    }
                    _ => discover(method, endpoint, id, &feed.url)?,
                },
            ));
        };
        let search = Search::of_query(head.uri.query().unwrap_or_default())?;
        let found = match (method, id) {
            ("GET", None) => search.list(feed, &[kind]).await?,
            ("POST", Some(".search")) => Search::new(&read_json(body).await?)?.list(feed, &[kind]).await?,
            ("GET", Some(id)) => search.show(feed, kind, id).await?,
            ("POST", None) => {
                let id = self.change(feed, kind, None, Edit::Whole(read_json(body).await?)).await?;
                let mut response = reply(StatusCode::CREATED, &search.show(feed, kind, &id).await?);
                let location = HeaderValue::from_bytes(feed.location(kind, &id).as_bytes()).ok();
                response.headers_mut().extend(location.map(|location| (header::LOCATION, location)));
                return Ok(response);
            }
            ("PUT", Some(id)) => {
                self.change(feed, kind, Some(id), Edit::Whole(read_json(body).await?)).await?;
                search.show(feed, kind, id).await?
            }
            ("PATCH", Some(id)) => {
                self.change(feed, kind, Some(id), Edit::patch(&read_json(body).await?)?).await?;
                // Listing all members would cost more than the change.
                if kind == ResourceKind::Group && search.wanted.is_empty() {
                    return Ok(StatusCode::NO_CONTENT.into_response());
                }
                search.show(feed, kind, id).await?
            }
            ("DELETE", Some(id)) => {
                let _lock = self.resources.lock(id).await;
                match kind {
                    ResourceKind::User => users::remove(feed, id).await?,
                    ResourceKind::Group => groups::remove(feed, id).await?,
                }
                return Ok(StatusCode::NO_CONTENT.into_response());
            }
            _ => return Err(wrong_method(method)),
        };
        Ok(reply(StatusCode::OK, &found))
    }

    /// Creates or changes a resource, and returns its id.
    async fn change(&self, feed: &Feed, kind: ResourceKind, id: Option<&str>, edit: Edit) -> Result<String> {
        let name = match &edit {
            Edit::Whole(resource) => field(resource, kind.naming()).as_str(),
            Edit::Patch(_) => None,
        };
        let _lock = self.resources.lock(id.or(name).unwrap_or_default()).await;
        match kind {
            ResourceKind::User => users::change(feed, id, &edit).await,
            ResourceKind::Group => groups::change(feed, id, edit).await,
        }
    }
}

/// Answers the endpoints that describe the service.
fn discover(method: &str, endpoint: &str, id: Option<&str>, url: &str) -> Result<Value> {
    let missing =
        || Refusal::from(Problem::not_found("SCIM has nothing at this address: see /ResourceTypes"));
    let all = match endpoint {
        "ServiceProviderConfig" | "ResourceTypes" | "Schemas" if method != "GET" => {
            return Err(wrong_method(method));
        }
        "ServiceProviderConfig" if id.is_none() => return Ok(schema::provider_config(url)),
        "ResourceTypes" => schema::resource_types(url),
        "Schemas" => schema::schemas(url),
        "Bulk" | "Me" => {
            let problem = Problem::invalid(format!("/{endpoint} is not supported: use /Users and /Groups"));
            return Err(problem.with_status(StatusCode::NOT_IMPLEMENTED).into());
        }
        _ => return Err(missing()),
    };
    match id {
        Some(id) => all.into_iter().find(|it| it["id"] == json!(id)).ok_or_else(missing),
        None => Ok(search::page(all.len(), 1, all)),
    }
}

fn wrong_method(method: &str) -> Refusal {
    let problem = Problem::invalid(format!("this address does not take {method}"));
    problem.with_status(StatusCode::METHOD_NOT_ALLOWED).into()
}

async fn read_json(body: Body) -> Result<Value> {
    match serde_json::from_slice::<Value>(&read_body(body, WEB_JSON_SIZE_MAX).await?) {
        Ok(value) if value.is_object() => Ok(value),
        Ok(_) => Err(Refusal::invalid("invalidSyntax", "the request must be a JSON object")),
        Err(e) => Err(Refusal::invalid("invalidSyntax", format!("invalid JSON in the request: {e}"))),
    }
}
