//! The attributes that are kept (RFC 7643), and the documents that describe them. Pure.

use serde_json::{Map, Value, json};

use super::refusal::{Refusal, Result};
use crate::limits::{SCIM_PAGE_COUNT_MAX, SCIM_VALUE_COUNT_MAX};

/// What the core schemas' names begin with.
pub const CORE: &str = "urn:ietf:params:scim:schemas:core:2.0:";
/// The one extension. In a resource it looks like a complex attribute.
pub const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

/// An attribute's name as it is written, and what it holds.
pub type Attribute = (&'static str, Shape);

/// What an attribute holds.
#[derive(Clone, Copy, Debug)]
pub enum Shape {
    Text,
    Flag,
    Complex(&'static [Attribute]),
    List(&'static [Attribute]),
}

use Shape::{Complex, Flag, List, Text};

const NAME: &[Attribute] = &[
    ("formatted", Text),
    ("familyName", Text),
    ("givenName", Text),
    ("middleName", Text),
    ("honorificPrefix", Text),
    ("honorificSuffix", Text),
];
const LABELLED: &[Attribute] = &[("value", Text), ("display", Text), ("type", Text), ("primary", Flag)];
const ADDRESS: &[Attribute] = &[
    ("formatted", Text),
    ("streetAddress", Text),
    ("locality", Text),
    ("region", Text),
    ("postalCode", Text),
    ("country", Text),
    ("type", Text),
    ("primary", Flag),
];
const EMPLOYEE: &[Attribute] = &[
    ("employeeNumber", Text),
    ("costCenter", Text),
    ("organization", Text),
    ("division", Text),
    ("department", Text),
    ("manager", Complex(&[("value", Text), ("displayName", Text)])),
];
/// Providers compare what they read with what they sent, so more is kept than an account needs. A password is not.
const USER: &[Attribute] = &[
    ("externalId", Text),
    ("userName", Text),
    ("name", Complex(NAME)),
    ("displayName", Text),
    ("nickName", Text),
    ("title", Text),
    ("userType", Text),
    ("preferredLanguage", Text),
    ("locale", Text),
    ("timezone", Text),
    ("active", Flag),
    ("emails", List(LABELLED)),
    ("phoneNumbers", List(LABELLED)),
    ("addresses", List(ADDRESS)),
    (ENTERPRISE, Complex(EMPLOYEE)),
];
/// Members are kept by the group itself.
const GROUP: &[Attribute] = &[("externalId", Text), ("displayName", Text)];
const MEMBERS: Attribute = ("members", List(&[("value", Text), ("$ref", Text), ("type", Text)]));

/// A type of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResourceKind {
    User,
    Group,
}

impl ResourceKind {
    /// In the order in which the service lists them.
    pub const ALL: [Self; 2] = [Self::User, Self::Group];

    /// The one that an endpoint serves.
    pub fn at(endpoint: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| endpoint.strip_suffix('s') == Some(kind.name()))
    }

    /// Its name in schemas.
    pub fn name(self) -> &'static str {
        if self == Self::User { "User" } else { "Group" }
    }

    /// The attribute that each must have, and no two may share.
    pub fn naming(self) -> &'static str {
        if self == Self::User { "userName" } else { "displayName" }
    }

    /// What is stored of it.
    pub fn shape(self) -> Shape {
        Complex(if self == Self::User { USER } else { GROUP })
    }
}

/// An object's attribute, whatever the case of its name; null if there is none.
pub fn field<'a>(object: &'a Value, name: &str) -> &'a Value {
    let found = object.as_object().and_then(|it| it.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)));
    found.map_or(&Value::Null, |(_, value)| value)
}

/// The values of an attribute that may have none, one or several.
pub fn values(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        value => std::slice::from_ref(value),
    }
}

/// A value as it is stored: with known attributes only, in their own spelling and type. Null if nothing is left.
pub fn conform((name, shape): Attribute, value: &Value) -> Result<Value> {
    let wrong = |what: &str| Refusal::invalid("invalidValue", format!("{name} must be {what}"));
    Ok(match (shape, value) {
        (_, Value::Null) => Value::Null,
        (List(_), _) if values(value).len() > SCIM_VALUE_COUNT_MAX => return Err(too_many(name)),
        (List(parts), _) => {
            let items = values(value).iter().map(|item| conform((name, Complex(parts)), item));
            let items = items.filter(|item| !matches!(item, Ok(Value::Null))).collect::<Result<Vec<_>>>()?;
            if items.is_empty() { Value::Null } else { items.into() }
        }
        // Entra's older requests wrap a single value like one of several.
        (_, Value::Array(items)) if items.len() == 1 => match (shape, field(&items[0], "value")) {
            (Text | Flag, inner) if !inner.is_null() => conform((name, shape), inner)?,
            _ => conform((name, shape), &items[0])?,
        },
        (Text, Value::String(_)) | (Flag, Value::Bool(_)) => value.clone(),
        (Text, Value::Number(_) | Value::Bool(_)) => value.to_string().into(),
        (Text, _) => return Err(wrong("text")),
        (Flag, _) => {
            let flag = value.as_str().and_then(|text| text.to_ascii_lowercase().parse::<bool>().ok());
            flag.ok_or_else(|| wrong("true or false"))?.into()
        }
        (Complex(parts), Value::Object(_)) => {
            let mut object = Map::new();
            for part in parts {
                let value = conform(*part, field(value, part.0))?;
                object.extend((!value.is_null()).then(|| (part.0.to_owned(), value)));
            }
            if object.is_empty() { Value::Null } else { object.into() }
        }
        // Entra names a manager by the id alone.
        (Complex([("value", _), ..]), Value::String(_)) => json!({"value": value}),
        (Complex(_), _) => return Err(wrong("an object")),
    })
}

/// For a list that is too long to be kept.
pub fn too_many(name: &str) -> Refusal {
    Refusal::invalid("invalidValue", format!("{name} may have at most {SCIM_VALUE_COUNT_MAX} values"))
}

/// What this service supports.
pub fn provider_config(url: &str) -> Value {
    json!({
        "schemas": [format!("{CORE}ServiceProviderConfig")],
        "patch": {"supported": true},
        "bulk": {"supported": false, "maxOperations": 0, "maxPayloadSize": 0},
        "filter": {"supported": true, "maxResults": SCIM_PAGE_COUNT_MAX},
        "changePassword": {"supported": false},
        "sort": {"supported": false},
        "etag": {"supported": false},
        "authenticationSchemes": [{
            "type": "oauthbearertoken",
            "name": "Bearer token",
            "description": "A token from `cloudsync admin directory scim-token`",
        }],
        "meta": {"resourceType": "ServiceProviderConfig", "location": format!("{url}/ServiceProviderConfig")},
    })
}

/// The descriptions of the resource types.
pub fn resource_types(url: &str) -> Vec<Value> {
    Vec::from(ResourceKind::ALL.map(|kind| {
        let name = kind.name();
        let mut described = json!({
            "schemas": [format!("{CORE}ResourceType")],
            "id": name,
            "name": name,
            "endpoint": format!("/{name}s"),
            "schema": format!("{CORE}{name}"),
            "meta": {"resourceType": "ResourceType", "location": format!("{url}/ResourceTypes/{name}")},
        });
        if kind == ResourceKind::User {
            described["schemaExtensions"] = json!([{"schema": ENTERPRISE, "required": false}]);
        }
        described
    }))
}

/// The descriptions of their attributes.
pub fn schemas(url: &str) -> Vec<Value> {
    let schema = |id: &str, name: &str, attributes: &[Attribute], naming: &str| {
        let own = attributes.iter().filter(|(name, _)| !["externalId", ENTERPRISE].contains(name));
        json!({
            "schemas": [format!("{CORE}Schema")],
            "id": id,
            "name": name,
            "attributes": Vec::from_iter(own.map(|attribute| describe(attribute, attribute.0 == naming))),
            "meta": {"resourceType": "Schema", "location": format!("{url}/Schemas/{id}")},
        })
    };
    vec![
        schema(&format!("{CORE}User"), "User", USER, ResourceKind::User.naming()),
        schema(&format!("{CORE}Group"), "Group", &[GROUP, &[MEMBERS]].concat(), ResourceKind::Group.naming()),
        schema(ENTERPRISE, "EnterpriseUser", EMPLOYEE, ""),
    ]
}

fn describe((name, shape): &Attribute, is_naming: bool) -> Value {
    let mut described = json!({
        "name": name,
        "type": "string",
        "multiValued": matches!(shape, List(_)),
        "required": is_naming,
        "caseExact": false,
        "mutability": "readWrite",
        "returned": "default",
        "uniqueness": if is_naming { "server" } else { "none" },
    });
    match shape {
        Text if *name == "$ref" => {
            described["type"] = "reference".into();
            described["referenceTypes"] = json!(["User", "Group"]);
        }
        Text => {}
        Flag => described["type"] = "boolean".into(),
        Complex(parts) | List(parts) => {
            described["type"] = "complex".into();
            described["subAttributes"] = parts.iter().map(|part| describe(part, false)).collect();
        }
    }
    if *name == MEMBERS.0 {
        described["subAttributes"][2]["canonicalValues"] = json!(["User", "Group"]);
    }
    described
}
