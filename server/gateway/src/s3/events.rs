//! Sends S3 event notifications to the operator's webhook.
//!
//! A request succeeds only once its events are on disk, and from there each is delivered at least once.

use proto::namespace::Done;
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use serde_json::{Value, json};
use types::Login;

use super::app_state::AppState;
use super::request_context::RequestContext;
use super::rules::Rules;
use super::settings::{self, name};

/// The ARN by which buckets refer to the single, operator-configured webhook.
pub const TOPIC: &str = "arn:cloudsync:s3:::webhook";

/// The supported events. A subscription to any other would never fire.
const SUPPORTED: [&str; 6] = [
    "ObjectCreated:Put",
    "ObjectCreated:Post",
    "ObjectCreated:Copy",
    "ObjectCreated:CompleteMultipartUpload",
    "ObjectRemoved:Delete",
    "ObjectRemoved:DeleteMarkerCreated",
];

/// An object event.
pub struct Event<'a> {
    /// One of [`SUPPORTED`].
    pub name: &'a str,
    pub bucket: &'a str,
    pub key: &'a str,
    pub size: u64,
    pub etag: &'a str,
    pub done: Done,
    /// Context of the originating request.
    pub request_context: RequestContext,
}

impl Event<'_> {
    /// Formats the event as an S3 notification record.
    fn record(
        &self,
        topic: &TopicConfiguration,
        owner: Option<&Login>,
        (region, time): (&str, &str),
    ) -> Value {
        let Event { name, bucket, key, size, etag, done, request_context } = self;
        let key: String = form_urlencoded::byte_serialize(key.as_bytes()).collect();
        let object = json!({
            "key": key, "size": size, "eTag": etag, "sequencer": format!("{:016X}", done.seq.0),
            "versionId": super::convert::new_version(done.version),
        });
        let person = |login: Option<&Login>| json!({ "principalId": login.map(Login::as_str) });
        let s3 = json!({
            "s3SchemaVersion": "1.0", "configurationId": topic.id, "object": object,
            "bucket": {"name": bucket, "ownerIdentity": person(owner), "arn": format!("arn:aws:s3:::{bucket}")},
        });
        let (id, from) = request_context.origin();
        json!({
            "eventVersion": "2.2", "eventSource": "cloudsync:s3", "awsRegion": region, "eventTime": time,
            "eventName": name, "userIdentity": person(request_context.who().as_ref()),
            "requestParameters": {"sourceIPAddress": from}, "responseElements": {"x-amz-request-id": id}, "s3": s3,
        })
    }
}

impl AppState {
    /// Refuses a change in a bucket with notifications while its events would find no room.
    pub async fn check_event_room(&self, bucket: &str) -> S3Result<()> {
        if self.webhook.is_full()
            && self.rules_of(bucket).await?.objects.settings.contains_key(name::NOTIFICATION)
        {
            return Err(s3_error!(SlowDown, "too many events are waiting for the webhook (s3.webhook)"));
        }
        Ok(())
    }

    /// Durably queues the events to which the bucket subscribes.
    pub async fn publish(&self, rules: &Rules, events: &[Event<'_>]) -> S3Result<()> {
        let texts = self.notifications(rules, events);
        self.webhook.publish(texts).await.map_err(|e| {
            tracing::error!("could not queue an event: {e}");
            s3_error!(
                InternalError,
                "the change was made, but its event could not be queued: repeat the request"
            )
        })
    }

    fn notifications(&self, rules: &Rules, events: &[Event<'_>]) -> Vec<String> {
        if !self.webhook.is_configured() {
            return Vec::new();
        }
        let wanted: Option<NotificationConfiguration> =
            settings::read(&rules.objects, name::NOTIFICATION).ok().flatten();
        let topics = wanted.and_then(|wanted| wanted.topic_configurations).unwrap_or_default();
        let config = self.sessions.config();
        let time = super::convert::iso(config.env.clock.wall());
        let mut texts = Vec::new();
        for event in events {
            for topic in topics.iter().filter(|topic| is_wanted(topic, event)) {
                let record = event.record(topic, rules.owner.as_ref(), (&config.region, &time));
                texts.push(json!({ "Records": [record] }).to_string());
            }
        }
        texts
    }
}

/// Whether the name or wildcard (`ObjectCreated:*`) matches a supported event.
fn is_supported(name: &str) -> bool {
    match name.trim_start_matches("s3:").strip_suffix('*') {
        Some(start) => start.ends_with(':') && SUPPORTED.iter().any(|supported| supported.starts_with(start)),
        None => SUPPORTED.contains(&name.trim_start_matches("s3:")),
    }
}

fn is_wanted(topic: &TopicConfiguration, event: &Event<'_>) -> bool {
    let names = topic.events.iter().map(|name| name.as_ref().trim_start_matches("s3:"));
    let mut name_matches = names
        .map(|name| name.strip_suffix('*').map_or(name == event.name, |start| event.name.starts_with(start)));
    let rules = topic
        .filter
        .as_ref()
        .and_then(|filter| filter.key.as_ref())
        .and_then(|key| key.filter_rules.as_ref());
    let fits = |rule: &FilterRule| {
        let value = rule.value.as_deref().unwrap_or_default();
        match rule.name.as_ref().map(|name| name.as_str().to_lowercase()).as_deref() {
            Some("prefix") => event.key.starts_with(value),
            Some("suffix") => event.key.ends_with(value),
            _ => false,
        }
    };
    name_matches.any(|name_matches| name_matches) && rules.into_iter().flatten().all(fits)
}

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketNotificationConfigurationInput>,
) -> S3Result<S3Response<GetBucketNotificationConfigurationOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::NOTIFICATION).await?;
    let found: NotificationConfiguration = found.unwrap_or_default();
    let topic_configurations = found.topic_configurations;
    Ok(S3Response::new(GetBucketNotificationConfigurationOutput {
        topic_configurations,
        ..Default::default()
    }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketNotificationConfigurationInput>,
) -> S3Result<S3Response<PutBucketNotificationConfigurationOutput>> {
    let PutBucketNotificationConfigurationInput { bucket, notification_configuration: wanted, .. } =
        &request.input;
    let others = [
        wanted.event_bridge_configuration.is_some(),
        wanted.lambda_function_configurations.is_some(),
        wanted.queue_configurations.is_some(),
    ];
    let topics = wanted.topic_configurations.as_deref().unwrap_or_default();
    if others.contains(&true) || topics.iter().any(|topic| topic.topic_arn != TOPIC) {
        return Err(s3_error!(InvalidArgument, "the only supported destination is the topic {TOPIC}"));
    }
    let mut names = topics.iter().flat_map(|topic| &topic.events);
    if let Some(name) = names.find(|name| !is_supported(name.as_ref())) {
        return Err(s3_error!(
            InvalidArgument,
            "event {} is not supported; use s3:{}",
            name.as_ref(),
            SUPPORTED.join(", s3:")
        ));
    }
    if !topics.is_empty() && !app.webhook.is_configured() {
        return Err(s3_error!(InvalidArgument, "no event receiver is configured (s3.webhook)"));
    }
    let document = if topics.is_empty() { None } else { Some(settings::write(wanted)?) };
    let (.., objects) = settings::bucket(app, &request, bucket).await?;
    // One that an earlier release has accepted may be set again.
    if objects.has_files && document.is_some() && !objects.settings.contains_key(name::NOTIFICATION) {
        return Err(s3_error!(
            NotImplemented,
            "other clients change this bucket's files without an event: use `cloudsync webhook` instead"
        ));
    }
    settings::set(app, &request, bucket, name::NOTIFICATION, document).await?;
    Ok(S3Response::new(PutBucketNotificationConfigurationOutput {}))
}

#[cfg(test)]
mod tests {
    use net::HttpPeer;
    use types::{InodeId, Seq};

    use super::*;

    #[test]
    fn a_bucket_configures_its_notifications() {
        let topic = |events: &[&'static str], prefix: &str| {
            let rule = FilterRule {
                name: Some(FilterRuleName::from("Prefix".to_owned())),
                value: Some(prefix.to_owned()),
            };
            let key = Some(S3KeyFilter { filter_rules: Some(vec![rule]) });
            let filter = Some(NotificationConfigurationFilter { key });
            let events = events.iter().map(|event| s3s::dto::Event::from((*event).to_owned())).collect();
            TopicConfiguration { events, filter, id: None, topic_arn: TOPIC.to_owned() }
        };
        let done = Done { inode: InodeId(1), version: None, seq: Seq(1), namespace: None };
        let from = HttpPeer { address: "10.0.0.7:80".parse().unwrap(), is_secure: false, is_relayed: false };
        let request_context = RequestContext::new("00A1", from);
        let event = Event {
            name: "ObjectCreated:Put",
            bucket: "b",
            key: "a/1",
            size: 1,
            etag: "e",
            done,
            request_context,
        };
        for (events, prefix, want) in [
            (&["s3:ObjectCreated:*"][..], "a/", true),
            (&["s3:ObjectCreated:Put"], "", true),
            (&["s3:ObjectRemoved:*", "s3:ObjectCreated:Copy"], "", false),
            (&["s3:ObjectCreated:*"], "b/", false),
        ] {
            assert_eq!(is_wanted(&topic(events, prefix), &event), want, "{events:?} {prefix}");
        }
        let ann = Login::parse("ann").unwrap();
        let record = event.record(&topic(&[], ""), Some(&ann), ("eu", "2026-08-01T00:00:00.000Z"));
        for (pointer, want) in [
            ("/eventName", json!("ObjectCreated:Put")),
            // An anonymous upload.
            ("/userIdentity/principalId", json!(null)),
            ("/requestParameters/sourceIPAddress", json!("10.0.0.7")),
            ("/responseElements/x-amz-request-id", json!("00A1")),
            ("/s3/bucket/ownerIdentity/principalId", json!("ann")),
            ("/s3/object/key", json!("a%2F1")),
        ] {
            assert_eq!(record.pointer(pointer), Some(&want), "{pointer}");
        }
    }

    #[test]
    fn events_that_are_never_sent_are_refused() {
        for (name, want) in [
            ("s3:ObjectCreated:*", true),
            ("s3:ObjectCreated:Post", true),
            ("s3:ObjectRemoved:DeleteMarkerCreated", true),
            ("s3:ObjectTagging:*", false),
            ("s3:ObjectCreated:Append", false),
            ("s3:Object*", false),
            ("s3:*", false),
            ("", false),
        ] {
            assert_eq!(is_supported(name), want, "{name}");
        }
    }
}
