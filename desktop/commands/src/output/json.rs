//! Makes JSON safe for readers that hold every number as a double, such as JavaScript and jq 1.6.
//!
//! Owns: the names of the fields whose numbers can exceed 2^53. Pure.

use serde_json::Value;

/// A field with one of these names gets a twin, `NAME_str`, whatever the size of its number.
const WIDE_FIELDS: [&str; 16] = [
    "device",
    "home",
    "id",
    "in_namespace",
    "inode",
    "link",
    "made_by",
    "made_ids",
    "modified_ns",
    "namespace",
    "namespaces",
    "reach",
    "replaced",
    "revoked",
    "serial",
    "split_from",
];

/// Adds the twins at every depth. All JSON passes through here on its way out.
pub fn with_strings(mut value: Value) -> Value {
    add_strings(&mut value);
    value
}

fn add_strings(value: &mut Value) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(add_strings),
        Value::Object(fields) => {
            fields.values_mut().for_each(add_strings);
            for name in WIDE_FIELDS {
                if let Some(twin) = fields.get(name).and_then(as_strings) {
                    fields.insert(format!("{name}_str"), twin);
                }
            }
        }
        _ => {}
    }
}

/// `None` unless the value is a number, a list of numbers or null.
fn as_strings(value: &Value) -> Option<Value> {
    match value {
        Value::Null => Some(Value::Null),
        Value::Number(number) => Some(number.to_string().into()),
        Value::Array(values) => values.iter().map(as_strings).collect(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use serde_json::json;

    use super::*;

    #[test]
    fn wide_numbers_get_a_string_beside_them() {
        let value = json!([{
            "id": "already text",
            "namespaces": [{ "namespace": u64::MAX, "size": 1 }],
            "reach": [1, (1_u64 << 53) + 1],
            "replaced": null,
        }]);
        expect![[r#"[{"id":"already text","namespaces":[{"namespace":18446744073709551615,"namespace_str":"18446744073709551615","size":1}],"reach":[1,9007199254740993],"reach_str":["1","9007199254740993"],"replaced":null,"replaced_str":null}]"#]].assert_eq(&with_strings(value).to_string());
    }
}
