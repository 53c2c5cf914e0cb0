//! The table of all routes, from which the OpenAPI document is generated.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use http::{Extensions, HeaderMap, StatusCode, Version};
use tower_http::CompressionLevel;
use tower_http::compression::{CompressionLayer, DefaultPredicate, Predicate};
use utoipa::OpenApi;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{ContentBuilder, Ref, RefOr, Response, ResponseBuilder, Server};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::admin::{
    self, accounts, audit, directory, import, jobs, maintenance, overview, person, rules, teams,
};
use crate::app::App;
use crate::brand;
use crate::discovery::{photos, previews, search, thumbnails, videos};
use crate::files::{
    archive, buckets, changes, conflicts, content, entries, folders, items, locks, marks, moves, unfinished,
    uploads, usage, whole,
};
use crate::identity::{
    account, addresses, approvals, devices, groups, invitations, keys, people, provider, session,
};
use crate::native::{desktop, tunnel};
use crate::notices::{hooks, inbox, live, push};
use crate::problem::Problem;
use crate::recovery::{history, past, rewinds, trash};
use crate::request::link_key::BASE;
use crate::request::sub_path::SubPath;
use crate::shares::{item_routes, link_page, links, shared, sharing};
use crate::together::{comments, documents, mentions};

/// The operations that need no token.
const ANONYMOUS_OPERATIONS: [&str; 14] = [
    "get_connection",
    "post_approvals",
    "get_tunnel",
    "get_site",
    "get_site_logo",
    "post_password_forgot",
    "post_password_reset",
    "post_session",
    "get_sign_in",
    "get_sign_in_provider",
    "get_sign_in_return",
    "options_uploads",
    "get_link_token",
    "post_link_token",
];

#[derive(OpenApi)]
#[openapi(
    info(
        title = "CloudSync",
        description = "Files, versions and sharing. Sign in with a cookie, or send a token: `Authorization: Bearer …`.",
        version = "1"
    ),
    components(schemas(Problem)),
    security(("token" = []))
)]
struct Document;

impl utoipa::IntoResponses for Problem {
    /// Every operation can return an error.
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        let content = ContentBuilder::new().schema(Some(Ref::from_schema_name("Problem"))).build();
        let response = ResponseBuilder::new().description("The reason for the error");
        let response = response.content("application/problem+json", content).build();
        BTreeMap::from([("default".to_owned(), response.into())])
    }
}

/// Routes with large, compressible responses, which are compressed if the client accepts it.
fn lists() -> OpenApiRouter<Arc<App>> {
    let lists = OpenApiRouter::new()
        .routes(routes!(entries::list))
        .routes(routes!(whole::list))
        .routes(routes!(buckets::list))
        .routes(routes!(buckets::objects))
        .routes(routes!(videos::playlist))
        .routes(routes!(photos::list));
    // The layers around this one reword errors, so those stay plain.
    let is_success = |status: StatusCode, _: Version, _: &HeaderMap, _: &Extensions| status.is_success();
    let is_wanted = DefaultPredicate::new().and(is_success);
    lists.layer(CompressionLayer::new().quality(CompressionLevel::Fastest).compress_when(is_wanted))
}

fn renderings() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::new()
        .routes(routes!(thumbnails::read))
        .routes(routes!(buckets::read))
        .routes(routes!(previews::read))
        .routes(routes!(videos::show))
        .routes(routes!(videos::segment))
}

fn organisation() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::new()
        .routes(routes!(audit::audit))
        .routes(routes!(admin::people::list))
        .routes(routes!(person::show, person::act))
        .routes(routes!(import::import))
        .routes(routes!(teams::create_team))
        .routes(routes!(teams::rename_team))
        .routes(routes!(teams::create_service))
        .routes(routes!(teams::create_key))
        .routes(routes!(rules::show, rules::set))
        .routes(routes!(rules::preview))
        .routes(routes!(admin::links::list))
        .routes(routes!(directory::show, directory::act))
        .routes(routes!(inbox::list, inbox::change))
        .routes(routes!(inbox::allow))
}

/// Signing in, and what is shown before that.
fn entrance() -> OpenApiRouter<Arc<App>> {
    OpenApiRouter::new()
        .routes(routes!(session::show, session::sign_in, session::sign_out))
        .routes(routes!(session::change_password))
        .routes(routes!(addresses::forgot))
        .routes(routes!(addresses::reset))
        .routes(routes!(addresses::send_confirmation))
        .routes(routes!(addresses::confirm))
        .routes(routes!(brand::show))
        .routes(routes!(brand::logo))
        .routes(routes!(provider::methods))
        .routes(routes!(provider::start))
        .routes(routes!(provider::callback))
}

fn api() -> OpenApiRouter<Arc<App>> {
    let routes = entrance()
        .routes(routes!(devices::list, devices::remove_others))
        .routes(routes!(devices::remove))
        .routes(routes!(approvals::connection))
        .routes(routes!(approvals::poll))
        .routes(routes!(approvals::show, approvals::decide))
        .routes(routes!(tunnel::connect))
        .routes(routes!(desktop::list))
        .routes(routes!(desktop::download))
        .routes(routes!(keys::create_key))
        .routes(routes!(keys::create_token))
        .routes(routes!(keys::create_app_password))
        .routes(routes!(account::describe))
        .routes(routes!(account::prepare_codes))
        .routes(routes!(account::use_codes))
        .routes(routes!(account::drop_codes))
        .routes(routes!(entries::show))
        .routes(routes!(changes::apply))
        .routes(routes!(folders::prepare))
        .routes(routes!(content::read, content::write))
        .routes(routes!(content::batch::write))
        .routes(routes!(content::pieces::list))
        .routes(routes!(uploads::describe, uploads::begin))
        .routes(routes!(uploads::status, uploads::append, uploads::terminate))
        .routes(routes!(uploads::copy))
        .routes(routes!(archive::download, archive::download_posted))
        .routes(routes!(search::find))
        .routes(routes!(search::coverage))
        .routes(routes!(trash::bring_back))
        .routes(routes!(photos::check))
        .routes(routes!(usage::show))
        .routes(routes!(unfinished::list, unfinished::drop_all))
        .routes(routes!(history::versions))
        .routes(routes!(trash::list, trash::empty))
        .routes(routes!(conflicts::list, conflicts::resolve))
        .routes(routes!(past::list, past::restore))
        .routes(routes!(past::activity))
        .routes(routes!(rewinds::list, rewinds::start))
        .routes(routes!(rewinds::preview))
        .routes(routes!(rewinds::chart))
        .routes(routes!(rewinds::alarms))
        .routes(routes!(rewinds::dismiss))
        .routes(routes!(archive::export::download))
        .routes(routes!(items::show))
        .routes(routes!(items::sizes))
        .routes(routes!(moves::preview))
        .routes(routes!(locks::list, locks::take, locks::release))
        .routes(routes!(marks::list, marks::change))
        .routes(routes!(people::find))
        .routes(routes!(shared::list))
        .routes(routes!(shared::notice))
        .routes(routes!(shared::leave))
        .routes(routes!(sharing::share, shared::own))
        .routes(routes!(links::create, links::list))
        .routes(routes!(links::log, links::change, links::remove))
        .routes(routes!(link_page::show, link_page::open))
        .routes(routes!(invitations::invite))
        .routes(routes!(sharing::access, sharing::change_access))
        .routes(routes!(sharing::explain))
        .routes(routes!(item_routes::list, item_routes::end))
        .routes(routes!(links::demands))
        .routes(routes!(groups::list, groups::create))
        .routes(routes!(groups::members, groups::change, groups::remove))
        .routes(routes!(accounts::list, accounts::create))
        .routes(routes!(accounts::change))
        .routes(routes!(overview::show))
        .routes(routes!(maintenance::show))
        .routes(routes!(maintenance::protection))
        .routes(routes!(jobs::show))
        .routes(routes!(jobs::retry))
        .routes(routes!(hooks::create, hooks::list))
        .routes(routes!(hooks::remove))
        .routes(routes!(push::show, push::subscribe, push::unsubscribe))
        .routes(routes!(live::connect, live::poll))
        .routes(routes!(documents::connect, documents::merge))
        .routes(routes!(comments::list, comments::add))
        .routes(routes!(comments::change, comments::remove))
        .routes(routes!(mentions::people))
        .routes(routes!(mentions::list, mentions::clear))
        .merge(renderings())
        .merge(organisation())
        .merge(lists());
    let mut router = OpenApiRouter::with_openapi(Document::openapi()).nest(BASE, routes);
    let document = router.get_openapi_mut();
    let scheme = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    document.components.get_or_insert_default().add_security_scheme("token", scheme);
    name_operations(document);
    router
}

/// Names operations by method and path, since handler names are not unique.
fn name_operations(document: &mut utoipa::openapi::OpenApi) {
    for (path, item) in &mut document.paths.paths {
        let pieces = path.trim_start_matches(BASE).split(|c: char| !c.is_ascii_alphanumeric());
        let name = pieces.filter(|piece| !piece.is_empty()).collect::<Vec<_>>().join("_");
        let operations = [
            ("get", &mut item.get),
            ("put", &mut item.put),
            ("post", &mut item.post),
            ("delete", &mut item.delete),
            ("head", &mut item.head),
            ("patch", &mut item.patch),
            ("options", &mut item.options),
        ];
        for (method, operation) in operations {
            if let Some(operation) = operation {
                let id = format!("{method}_{name}");
                if ANONYMOUS_OPERATIONS.contains(&id.as_str()) {
                    operation.security = Some(vec![SecurityRequirement::default()]);
                }
                operation.operation_id = Some(id);
            }
        }
    }
}

/// The API router. The caller adds a fallback for other paths.
pub fn router(app: Arc<App>, sub_path: &SubPath) -> Router {
    let (router, mut document) = api().split_for_parts();
    document.servers = sub_path.text().map(|prefix| vec![Server::new(prefix)]);
    let text = document.to_json().unwrap_or_default();
    let show = move || std::future::ready(([(http::header::CONTENT_TYPE, "application/json")], text.clone()));
    let router = router.layer(axum::middleware::from_fn(crate::request::followed::name_whole_path));
    router.route(&format!("{BASE}/openapi.json"), axum::routing::get(show)).with_state(app)
}

/// The OpenAPI 3.1 document, for generating clients.
pub fn document() -> String {
    api().into_openapi().to_pretty_json().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use expect_test::expect_file;

    /// Clients are generated from this document, so changes must be compatible. `UPDATE_EXPECT=1` rewrites
    /// it.
    #[test]
    fn the_openapi_document_matches_the_published_one() {
        expect_file!["../openapi.json"].assert_eq(&(super::document() + "\n"));
    }
}
