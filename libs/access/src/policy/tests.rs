//! Table-driven tests of policy evaluation.

use expect_test::expect;
use types::Login;

use super::*;

fn policy(statement: &str) -> Policy {
    Policy::parse(&format!(r#"{{"Version": "2012-10-17", "Statement": {statement}}}"#)).unwrap()
}

fn ask(
    policy: &Policy,
    who: &str,
    action: &str,
    resource: &str,
    facts: &[(&str, &[&str])],
) -> PolicyDecision {
    let text = |values: &[&str]| values.iter().map(|value| (*value).to_owned()).collect();
    let facts: Facts = facts.iter().map(|(name, values)| ((*name).to_owned(), text(values))).collect();
    let who = (!who.is_empty()).then(|| Login::parse(who).unwrap());
    policy.decide(&PolicyRequest { who: who.as_ref().into(), action, resource, facts: &facts, unknown: &[] })
}

#[test]
fn a_policy_matches_principal_action_and_resource() {
    let policy = policy(
        r#"[{"Effect": "Allow", "Principal": "*", "Action": "s3:Get*", "Resource": "arn:aws:s3:::b/public/*"},
            {"Effect": "Allow", "Principal": {"AWS": ["arn:aws:iam::x:user/ann", "bob"]}, "Action": ["s3:PutObject"],
             "Resource": ["arn:aws:s3:::b/*"]},
            {"Effect": "Deny", "Principal": {"AWS": "bob"}, "NotAction": "s3:GetObject", "Resource": "arn:aws:s3:::b/secret*"},
            {"Effect": "Deny", "NotPrincipal": {"AWS": "ann"}, "Action": "s3:*", "Resource": "arn:aws:s3:::b/ann/*"}]"#,
    );
    let mut table = String::new();
    for resource in ["b", "b/public/x", "b/k", "b/secret", "b/ann/x"] {
        let letters = ["", "ann", "bob"].map(|who| {
            ["s3:GetObject", "s3:PutObject"].map(|action| match ask(&policy, who, action, resource, &[]) {
                PolicyDecision::Allowed => 'a',
                PolicyDecision::Denied => 'D',
                PolicyDecision::Silent => '.',
            })
        });
        table +=
            &format!("{resource:<11}{}\n", letters.map(|pair| pair.iter().collect::<String>()).join(" "));
    }
    expect![[r#"
        b          .. .. ..
        b/public/x a. aa aa
        b/k        .. .a .a
        b/secret   .. .a .D
        b/ann/x    DD .a DD
    "#]]
    .assert_eq(&table);
}

/// RustFS GHSA-v9cp, among others: each operator with no, one and several values.
#[test]
fn conditions_hold_or_do_not() {
    let mut table = String::new();
    for (condition, values) in [
        (r#""StringEquals": {"k": ["a", "b"]}"#, [&[][..], &["a"], &["c"], &["a", "c"]]),
        (r#""StringNotEquals": {"k": ["a", "b"]}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""StringEqualsIfExists": {"k": "a"}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""ForAllValues:StringEquals": {"k": ["a", "b"]}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""ForAllValues:StringNotEquals": {"k": ["a", "b"]}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""ForAnyValue:StringEquals": {"k": ["a", "b"]}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""ForAnyValue:StringNotEquals": {"k": ["a", "b"]}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""StringNotLike": {"k": "a*"}"#, [&[], &["abc"], &["c"], &["a", "c"]]),
        (r#""StringEqualsIgnoreCase": {"k": "Ab"}"#, [&[], &["aB"], &["a"], &["AB", "c"]]),
        (r#""Null": {"k": "true"}"#, [&[], &["a"], &["c"], &["a", "c"]]),
        (r#""NumericLessThanEquals": {"k": 10}"#, [&[], &["10"], &["11"], &["x"]]),
        (r#""Bool": {"k": true}"#, [&[], &["true"], &["false"], &["TRUE"]]),
        (
            r#""DateLessThan": {"k": "2030-01-01T00:00:00Z"}"#,
            [&[], &["2029-12-31T23:59:59Z"], &["2030-01-01T00:00:00Z"], &["0"]],
        ),
        (r#""IpAddress": {"k": ["10.1.0.0/16", "::1"]}"#, [&[], &["10.1.2.3"], &["10.2.0.0"], &["::1"]]),
        (r#""NotIpAddress": {"k": "0.0.0.0/0"}"#, [&[], &["10.1.2.3"], &["::ffff:10.2.0.0"], &["::1"]]),
    ] {
        let statement = format!(
            r#"{{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "*", "Condition": {{{condition}}}}}"#
        );
        let policy = policy(&statement);
        let letter = |values: &[&str]| {
            let facts = [("k", values)];
            let facts = if values.is_empty() { &[][..] } else { &facts };
            if ask(&policy, "", "s3:GetObject", "b/k", facts) == PolicyDecision::Allowed { 'x' } else { '.' }
        };
        table += &format!("{} {condition}\n", values.map(letter).iter().collect::<String>());
    }
    expect![[r#"
        .x.x "StringEquals": {"k": ["a", "b"]}
        x.x. "StringNotEquals": {"k": ["a", "b"]}
        xx.x "StringEqualsIfExists": {"k": "a"}
        xx.. "ForAllValues:StringEquals": {"k": ["a", "b"]}
        x.x. "ForAllValues:StringNotEquals": {"k": ["a", "b"]}
        .x.x "ForAnyValue:StringEquals": {"k": ["a", "b"]}
        ..xx "ForAnyValue:StringNotEquals": {"k": ["a", "b"]}
        x.x. "StringNotLike": {"k": "a*"}
        .x.x "StringEqualsIgnoreCase": {"k": "Ab"}
        x... "Null": {"k": "true"}
        .x.. "NumericLessThanEquals": {"k": 10}
        .x.x "Bool": {"k": true}
        .x.x "DateLessThan": {"k": "2030-01-01T00:00:00Z"}
        .x.x "IpAddress": {"k": ["10.1.0.0/16", "::1"]}
        x..x "NotIpAddress": {"k": "0.0.0.0/0"}
    "#]]
    .assert_eq(&table);
}

#[test]
fn what_cannot_be_evaluated_counts_against_a_request() {
    for rest in [
        r#""Resource": "*", "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}"#,
        r#""Resource": "*", "Condition": {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}"#,
        r#""Resource": "*", "Condition": {"IpAddressIfExists": {"aws:SourceIp": "10.0.0.0/8"}}"#,
        r#""Resource": "*", "Condition": {"StringNotEquals": {"aws:Referer": "${aws:SourceIp}"}}"#,
        r#""Resource": "arn:aws:s3:::b/${aws:SourceIp}""#,
    ] {
        let found = [("Allow", "s3:GetObject"), ("Deny", "s3:GetObject"), ("Deny", "s3:PutObject")].map(
            |(effect, action)| {
                let policy = policy(&format!(
                    r#"{{"Effect": "{effect}", "Principal": "*", "Action": "{action}", {rest}}}"#
                ));
                let (who, facts) = (Requester::Anonymous, Facts::new());
                policy.decide(&PolicyRequest {
                    who,
                    action: "s3:GetObject",
                    resource: "b/k",
                    facts: &facts,
                    unknown: &["aws:sourceip"],
                })
            },
        );
        assert_eq!(found, [PolicyDecision::Silent, PolicyDecision::Denied, PolicyDecision::Silent], "{rest}");
    }
}

#[test]
fn a_service_has_only_the_rights_granted_to_it_by_name() {
    let ask = |effect: &str, who: &str, service: &str| {
        let rest = r#""Action": "s3:PutObject", "Resource": "*""#;
        let policy = policy(&format!(r#"{{"Effect": "{effect}", "Principal": {who}, {rest}}}"#));
        let (who, facts) = (Requester::Service(service), Facts::new());
        policy.decide(&PolicyRequest {
            who,
            action: "s3:PutObject",
            resource: "b/k",
            facts: &facts,
            unknown: &[],
        })
    };
    let named = r#"{"Service": "logging.s3.amazonaws.com"}"#;
    assert_eq!(ask("Allow", named, "logging.s3.amazonaws.com"), PolicyDecision::Allowed);
    assert_eq!(ask("Allow", named, "other"), PolicyDecision::Silent);
    assert_eq!(ask("Allow", r#""*""#, "logging.s3.amazonaws.com"), PolicyDecision::Silent);
    assert_eq!(ask("Deny", r#""*""#, "logging.s3.amazonaws.com"), PolicyDecision::Denied);
}

#[test]
fn public_policies_are_recognized() {
    let is_public = |who: &str, condition: &str| {
        let (action, resource) = ("s3:ListBucket", "arn:aws:s3:::b");
        policy(&format!(
            r#"{{"Effect": "Allow", "Principal": {who}, "Action": "{action}", "Resource": "{resource}", "Condition": {condition}}}"#
        ))
        .is_public()
    };
    assert!(is_public(r#""*""#, "{}"));
    assert!(is_public(r#"{"AWS": "*"}"#, r#"{"StringLike": {"aws:Referer": "x"}}"#));
    assert!(is_public(r#""*""#, r#"{"IpAddress": {"aws:SourceIp": "0.0.0.0/0"}}"#));
    assert!(is_public(r#""*""#, r#"{"NotIpAddress": {"aws:SourceIp": "10.0.0.1"}}"#));
    for narrow in [
        r#"{"IpAddress": {"aws:SourceIp": "10.0.0.0/32"}}"#,
        r#"{"IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "2001:db8::/32"]}}"#,
        r#"{"StringEquals": {"aws:userid": ["ann", "bob"]}}"#,
        r#"{"ForAnyValue:StringLike": {"aws:username": "ann"}}"#,
    ] {
        assert!(!is_public(r#""*""#, narrow), "{narrow}");
    }
    for wide in [
        r#"{"IpAddress": {"aws:SourceIp": ["0.0.0.0/1", "128.0.0.0/1"]}}"#,
        r#"{"IpAddress": {"aws:SourceIp": ["10.0.0.1", "::/0"]}}"#,
        r#"{"StringLike": {"aws:userid": "*"}}"#,
        r#"{"StringLike": {"aws:username": ["ann", "b?b"]}}"#,
        r#"{"StringEquals": {"aws:username": "${aws:userid}"}}"#,
        r#"{"Null": {"aws:username": "false"}}"#,
        r#"{"ForAllValues:StringEquals": {"aws:username": "ann"}}"#,
        r#"{"StringEqualsIfExists": {"aws:username": "ann"}}"#,
    ] {
        assert!(is_public(r#""*""#, wide), "{wide}");
    }
    assert!(!is_public(r#"{"AWS": "arn:aws:iam::ann:root"}"#, "{}"));
}

#[test]
fn unsupported_policies_are_refused() {
    let good =
        r#""Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/*""#;
    assert!(Policy::parse(&format!(r#"{{"Statement": [{{{good}}}]}}"#)).is_ok());
    let mut messages = String::new();
    for bad in [
        "".to_owned(),
        r#"{"Statement": []}"#.to_owned(),
        format!(r#"{{"Version": "2020-01-01", "Statement": {{{good}}}}}"#),
        format!(r#"{{"Statement": {{{good}, "Frobnicate": 1}}}}"#),
        format!(r#"{{"Statement": {{{}}}}}"#, good.replace("Allow", "allow")),
        format!(r#"{{"Statement": {{{}}}}}"#, good.replace("s3:GetObject", "ec2:Run")),
        format!(r#"{{"Statement": {{{}}}}}"#, good.replace("arn:aws:s3:::b/*", "b/*")),
        format!(r#"{{"Statement": {{{}}}}}"#, good.replace("\"Principal\"", "\"NotPrincipal\"")),
        format!(r#"{{"Statement": {{{}}}}}"#, good.replace("\"*\"", r#"{"AWS": "arn:aws:iam::1:group/x"}"#)),
        format!(r#"{{"Statement": {{{good}, "Condition": {{"StringIs": {{"k": "v"}}}}}}}}"#),
        format!(r#"{{"Statement": {{{good}, "Condition": {{"IpAddress": {{"k": "10.0.0.0/33"}}}}}}}}"#),
    ] {
        messages += &format!("{}\n", Policy::parse(&bad).unwrap_err().message());
    }
    expect![[r#"
        malformed policy: EOF while parsing a value at line 1 column 0
        a policy must have statements
        the policy version must be 2012-10-17
        malformed policy: unknown field `Frobnicate`, expected one of `Sid`, `Effect`, `Principal`, `NotPrincipal`, `Action`, `NotAction`, `Resource`, `NotResource`, `Condition`
        the effect must be Allow or Deny, not allow
        ec2:Run is not an S3 action
        b/* is not an S3 resource such as arn:aws:s3:::bucket/*
        NotPrincipal can be used only with Deny: Allow requires a Principal
        arn:aws:iam::1:group/x is not a principal such as arn:aws:iam::any:user/bob
        condition operator StringIs is not supported
        k: 10.0.0.0/33 is not a valid value for this operator
    "#]]
    .assert_eq(&messages);
}

#[test]
fn a_policy_names_whom_it_may_admit() {
    let text = r#"{"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/site/*"},
        {"Effect": "Allow", "Principal": {"AWS": "bob"}, "Action": "s3:PutObject", "Resource": "arn:aws:s3:::b/*"},
        {"Effect": "Deny", "Principal": {"AWS": "eve"}, "Action": "s3:*", "Resource": "*"}
    ]}"#;
    let policy = super::Policy::parse(text).unwrap();
    let named = |object: Option<&str>| {
        Vec::from_iter(policy.audiences(object).iter().map(|(who, role)| format!("{who} {role:?}")))
    };
    assert_eq!(named(None), ["everybody Viewer", "user/bob Uploader"]);
    assert_eq!(named(Some("b/site/index.html")), named(None));
    assert_eq!(named(Some("b/pay")), ["user/bob Uploader"]);
}
