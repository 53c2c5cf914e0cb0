//! The envelope of Nextcloud's OCS endpoints, in JSON or XML, and their parameters.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::extension::{App, Problem, Result, read_body};
use axum::extract::{FromRequest, Request};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json, Router};
use http::{StatusCode, header};
use serde_json::{Value, json};

use crate::gate;
use crate::limits::DAV_XML_SIZE_MAX;
use crate::xml::{self, escape};

/// An endpoint's data and message, before the format is known.
#[derive(Clone, Debug)]
pub struct OcsAnswer(Value, String);

impl From<Value> for OcsAnswer {
    fn from(data: Value) -> Self {
        Self(data, "OK".to_owned())
    }
}

impl IntoResponse for OcsAnswer {
    fn into_response(self) -> Response {
        Extension(self).into_response()
    }
}

/// Serves endpoints in both versions of the envelope.
pub fn serve(endpoints: Router<Arc<App>>, app: &Arc<App>) -> Router<Arc<App>> {
    let refusal = |problem: &Problem| {
        (problem.status(), OcsAnswer(json!([]), problem.detail().to_owned())).into_response()
    };
    let versions = Router::new().nest("/ocs/v1.php", endpoints.clone()).nest("/ocs/v2.php", endpoints);
    gate::guard(versions, app, refusal).route_layer(from_fn(wrap))
}

async fn wrap(request: Request, next: Next) -> Response {
    let accept =
        request.headers().get(header::ACCEPT).and_then(|accept| accept.to_str().ok()).unwrap_or_default();
    let is_json = accept.starts_with("application/json")
        || request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == "format=json"));
    let is_first_version = request.uri().path().starts_with("/ocs/v1.php/");
    let (mut head, body) = next.run(request).await.into_parts();
    let Some(OcsAnswer(data, message)) = head.extensions.remove() else {
        return Response::from_parts(head, body);
    };
    let (status, code) = match head.status {
        StatusCode::OK => ("ok", if is_first_version { 100 } else { 200 }),
        other => ("failure", other.as_u16()),
    };
    // The desktop app finds the code only if a comma follows it.
    let meta = json!({ "status": status, "message": message, "statuscode": code, "totalitems": "" });
    let content = json!({ "meta": meta, "data": data });
    head.headers.remove(header::CONTENT_LENGTH);
    match is_json {
        true => (head, Json(json!({ "ocs": content }))).into_response(),
        false => (head, xml::respond(format!("<?xml version=\"1.0\"?>\n{}", to_xml("ocs", &content)).into()))
            .into_response(),
    }
}

fn to_xml(name: &str, value: &Value) -> String {
    let content = match value {
        Value::Null | Value::Bool(false) => String::new(),
        Value::Bool(true) => "1".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => escape(text).into_owned(),
        Value::Array(items) => items.iter().map(|item| to_xml("element", item)).collect(),
        Value::Object(fields) => fields.iter().map(|(name, value)| to_xml(name, value)).collect(),
    };
    format!("<{name}>{content}</{name}>")
}

/// A request's parameters, which the apps put in the query, a form or JSON.
#[derive(Clone, Debug, Default)]
pub struct OcsForm(pub BTreeMap<String, String>);

impl<S: Sync> FromRequest<S> for OcsForm {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self> {
        let pairs = |bytes: &[u8]| Vec::from_iter(form_urlencoded::parse(bytes).into_owned());
        let query = pairs(request.uri().query().unwrap_or_default().as_bytes());
        let body = read_body(request.into_body(), DAV_XML_SIZE_MAX).await?;
        let text = |(name, value): (String, Value)| match value {
            Value::Null => None,
            Value::String(text) => Some((name, text)),
            other => Some((name, other.to_string())),
        };
        let fields = match serde_json::from_slice(&body) {
            Ok(Value::Object(fields)) => fields.into_iter().filter_map(text).collect(),
            _ => pairs(&body),
        };
        Ok(Self(query.into_iter().chain(fields).collect()))
    }
}

impl OcsForm {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub fn is_on(&self, name: &str) -> bool {
        matches!(self.get(name), Some("true" | "1"))
    }

    pub fn number<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }
}
