//! Table-driven tests of accepted settings, rejected settings and error messages.

use std::time::Duration;

use env::disk::SimDisk;

use types::Profile;

use super::*;

const PATH: &str = "/etc/node.toml";

fn load(text: &str, variables: &[(&str, &str)]) -> Result<NodeConfig> {
    let disk = SimDisk::new(0);
    disk.create_dir_all(Path::new("/etc")).unwrap();
    disk.write_atomic(Path::new(PATH), text.as_bytes()).unwrap();
    let variables: Vec<(String, String)> =
        variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    NodeConfig::load(&disk, Path::new(PATH), &variables)
}

#[track_caller]
fn check_refused(text: &str, variables: &[(&str, &str)], want: &str) {
    let error = load(text, variables).unwrap_err();
    assert_eq!(error.kind(), types::ErrorKind::Invalid);
    assert!(error.message().contains(want), "{error}\nshould contain: {want}");
}

#[test]
fn an_empty_file_is_a_complete_configuration() {
    let config = load("", &[]).unwrap();
    assert_eq!(config.data, Path::new("/etc/cloudsync-data"));
    assert_eq!(config.disks, [Path::new("/etc/cloudsync-data/disk1")]);
    assert_eq!((config.native.port(), config.control.port()), (7400, 7401));
    assert_eq!(config.roles, [Role::Meta, Role::Block]);
    assert_eq!(config.cluster, ClusterConfig::default());
}

const EVERY_KEY: &str = r#"
    data = "/srv/a"
    zone = "z-2.b_"
    region = "europe"
    rack = "r7"
    roles = ["block"]
    native = "10.0.0.5:1"
    control = "[::1]:2"
    advertise = "fd00::5"
    admin = "127.0.0.1:3"
    disks = ["/mnt/1", "two"]
    disk_index = "data"
    ca_file = "all.pem"
    https_names = ["nas"]
    [cluster]
    profile = "6+3"
    pg_count = 64
    tree_partitions = 3
    index_partitions = 256
    passphrase_file = "phrase"
    protection_window = 90
    [meta]
    down_out = 30
    expiry_day = 60
    [gc]
    period = 600
    grace = 0
    [sign_in]
    issuer = "https://id.example.org"
    client_id = "cloudsync"
    client_secret_file = "secret"
    login_claim = "upn"
    groups_claim = ""
    scopes = []
    offline = false
    period = 60
    create = true
    tenant = 2
    ca_file = "/etc/ca.pem"
    [s3]
    listen = "10.0.0.5:4"
    region = "eu-1"
    domain = "s3.example.org"
    web_domain = "web.example.org"
    webhook = "https://example.org/events"
    log_period = 300
    certificate_file = "s3.pem"
    key_file = "/etc/s3.key"
    proxies = ["10.0.0.2", "fd00::2"]
    "#;

#[test]
fn every_key_is_read() {
    let config = load(EVERY_KEY, &[]).unwrap();
    let want = NodeConfig {
        data: PathBuf::from("/srv/a"),
        zone: "z-2.b_".to_owned(),
        region: "europe".to_owned(),
        rack: "r7".to_owned(),
        roles: vec![Role::Block],
        native: "10.0.0.5:1".parse().unwrap(),
        control: "[::1]:2".parse().unwrap(),
        advertise: Some("fd00::5".parse().unwrap()),
        admin: Some("127.0.0.1:3".parse().unwrap()),
        disks: vec![PathBuf::from("/mnt/1"), PathBuf::from("/etc/two")],
        has_indexes_apart: true,
        ca_file: Some(PathBuf::from("/etc/all.pem")),
        https_names: vec!["nas".to_owned()],
        cluster: ClusterConfig {
            profile: Profile { k: 6, m: 3 },
            pg_count: 64,
            tree_partitions: 3,
            index_partitions: 256,
            passphrase_file: Some(PathBuf::from("/etc/phrase")),
            protection_window: Duration::from_secs(90),
        },
        meta_down_out: Duration::from_secs(30),
        meta_expiry_day: Duration::from_secs(60),
        gc_period: Duration::from_secs(600),
        gc_grace: Duration::ZERO,
        sign_in: SignInConfig {
            issuer: "https://id.example.org".into(),
            client_id: "cloudsync".into(),
            client_secret_file: Some(PathBuf::from("/etc/secret")),
            login_claim: "upn".into(),
            groups_claim: String::new(),
            scopes: vec![],
            is_offline: false,
            period: Duration::from_secs(60),
            create: true,
            tenant: 2,
            ca_file: Some(PathBuf::from("/etc/ca.pem")),
        },
        s3: S3Config {
            listen: Some("10.0.0.5:4".parse().unwrap()),
            region: "eu-1".into(),
            domain: "s3.example.org".into(),
            web_domain: "web.example.org".into(),
            webhook: "https://example.org/events".into(),
            log_period: Duration::from_secs(300),
            certificate_file: Some(PathBuf::from("/etc/s3.pem")),
            key_file: Some(PathBuf::from("/etc/s3.key")),
            proxies: vec!["10.0.0.2".parse().unwrap(), "fd00::2".parse().unwrap()],
        },
        ..NodeConfig::default()
    };
    assert_eq!(config, want);
    assert_eq!(load(&want.to_toml(), &[]), Ok(want));
}

#[test]
fn the_download_budget_is_read_in_megabits() {
    let rate =
        |mbps| load(&format!("[sync]\ndownload_mbps = {mbps}"), &[]).map(|config| config.download_rate());
    assert_eq!(rate(800), Ok(std::num::NonZeroU64::new(100_000_000)));
    assert_eq!(rate(0), Ok(None));
    assert!(rate(-1).is_err());
}

#[test]
fn the_web_listener_configuration_is_read() {
    let config = load(
        "[web]\nlisten = \"10.0.0.5:5\"\naddress = \"https://files.example.org\"\ncertificate_file = \"web.pem\"\n\
         key_file = \"/etc/web.key\"\ninvite = true\nhook_networks = [\"10.1.0.0/16\"]\nproxies = [\"10.0.0.2\"]",
        &[],
    )
    .unwrap();
    let want = WebConfig {
        listen: Some("10.0.0.5:5".parse().unwrap()),
        address: "https://files.example.org".into(),
        certificate_file: Some(PathBuf::from("/etc/web.pem")),
        key_file: Some(PathBuf::from("/etc/web.key")),
        hook_ca_file: None,
        hook_networks: vec!["10.1.0.0/16".parse().unwrap()],
        invite: true,
        dav_origins: Vec::new(),
        proxies: vec!["10.0.0.2".parse().unwrap()],
        ..WebConfig::default()
    };
    assert_eq!(config.web, want);
    assert_eq!(load(&config.to_toml(), &[]), Ok(config));
    assert!(want.push_services.contains(&"jmt17.google.com".to_owned()), "Chromium can subscribe");
    check_refused("[web]\nhook_networks = [\"lan\"]", &[], "`web.hook_networks` cannot be");
    check_refused("[web]\nkey_file = \"a\"", &[], "must be set together");
}

#[test]
fn the_mail_server_is_read() {
    let text = "[mail]\nserver = \"smtps://mail.example.org\"\nfrom = \"files@example.org\"\nuser = \"files\"\n\
                password_file = \"mail.secret\"";
    let config = load(text, &[]).unwrap();
    let want = MailConfig {
        server: "smtps://mail.example.org".into(),
        from: "files@example.org".into(),
        user: "files".into(),
        password_file: Some(PathBuf::from("/etc/mail.secret")),
    };
    assert_eq!(config.mail, want);
    assert_eq!(load(&config.to_toml(), &[]), Ok(config));
    check_refused("[mail]\nserver = \"smtp://a\"", &[], "`mail.from` is missing");
    check_refused("[mail]\nserver = \"mail.example.org\"", &[], "`mail.server` cannot be");
}

#[test]
fn the_directory_is_read() {
    let text = "[ldap]\nserver = 'ldaps://dc.example.org'\nbind_dn = 'cn=files'\npassword_file = 'ldap.secret'\n\
                base = 'dc=org'\npeople = '(ou=a)'\ngroups = '(ou=b)'\nperiod = 60\nca_file = 'ca.pem'";
    let config = load(text, &[]).unwrap();
    let want = LdapConfig {
        server: "ldaps://dc.example.org".into(),
        bind_dn: "cn=files".into(),
        password_file: Some(PathBuf::from("/etc/ldap.secret")),
        base: "dc=org".into(),
        people: "(ou=a)".into(),
        groups: "(ou=b)".into(),
        period: Duration::from_secs(60),
        ca_file: Some(PathBuf::from("/etc/ca.pem")),
    };
    assert_eq!(config.ldap, want);
    assert_eq!(load(&config.to_toml(), &[]), Ok(config));
    check_refused("[ldap]\nserver = 'ldap://a'", &[], "`ldap.base` is missing");
    check_refused("[ldap]\nserver = 'dc.example.org'", &[], "`ldap.server` cannot be");
    check_refused("[ldap]\nbind_dn = 'cn=files'", &[], "must be set together");
    check_refused("[ldap]\npeople = '(ou=a))(|(ou=*)'", &[], "`ldap.people` cannot be");
}

#[test]
fn variables_win() {
    let variables = [
        ("CLOUDSYNC_ZONE", "b"),
        ("CLOUDSYNC_DISKS", "/x, /y,"),
        ("CLOUDSYNC_DATA", "here"),
        ("CLOUDSYNC_ROLES", "block,meta"),
        ("CLOUDSYNC_CLUSTER__PG_COUNT", "8"),
        ("CLOUDSYNC_CLUSTER__PROFILE", "2+1"),
        ("CLOUDSYNC_CREDENTIALS", "no key"),
        ("ZONE", "c"),
    ];
    let config = load("zone = \"a\"\n[cluster]\npg_count = 4", &variables).unwrap();
    assert_eq!(config.zone, "b");
    assert_eq!(config.data, Path::new("here"));
    assert_eq!(config.disks, [Path::new("/x"), Path::new("/y")]);
    assert_eq!(config.roles, [Role::Meta, Role::Block]);
    assert_eq!((config.cluster.pg_count, config.cluster.profile.k), (8, 2));
}

/// The variables that Kubernetes injects for services named `cloudsync` and `cloudsync-admin`.
const KUBERNETES_VARIABLES: [(&str, &str); 12] = [
    ("CLOUDSYNC_SERVICE_HOST", "10.96.0.12"),
    ("CLOUDSYNC_SERVICE_PORT", "7400"),
    ("CLOUDSYNC_SERVICE_PORT_NATIVE_UDP", "7400"),
    ("CLOUDSYNC_PORT", "tcp://10.96.0.12:7400"),
    ("CLOUDSYNC_PORT_7400_TCP", "tcp://10.96.0.12:7400"),
    ("CLOUDSYNC_PORT_7400_TCP_PROTO", "tcp"),
    ("CLOUDSYNC_PORT_7400_UDP_PORT", "7400"),
    ("CLOUDSYNC_PORT_7400_UDP_ADDR", "10.96.0.12"),
    ("CLOUDSYNC_ADMIN_SERVICE_HOST", "10.96.0.13"),
    ("CLOUDSYNC_ADMIN_SERVICE_PORT", "7402"),
    ("CLOUDSYNC_ADMIN_PORT", "tcp://10.96.0.13:7402"),
    ("CLOUDSYNC_ADMIN_PORT_7402_TCP_ADDR", "10.96.0.13"),
];

#[test]
fn kubernetes_variables_are_ignored() {
    assert_eq!(load("", &KUBERNETES_VARIABLES), load("", &[]));
    for (name, text) in [
        ("CLOUDSYNC_PORT", "7400"),
        ("CLOUDSYNC_SERVICE", "x"),
        ("CLOUDSYNC_PORT_7400", "x"),
        ("CLOUDSYNC_PORT_A_TCP", "x"),
        ("CLOUDSYNC_NATIVE_HOST", "x"),
    ] {
        check_refused("", &[(name, text)], &format!("variable {name}: unknown key"));
    }
}

#[test]
fn the_announced_address_can_differ_from_the_listen_address() {
    #[track_caller]
    fn check(text: &str, want: [&str; 2]) {
        let config = load(text, &[]).unwrap();
        let announced = [config.native, config.control].map(|address| config.announced(address).to_string());
        assert_eq!(announced, want);
    }
    check("", ["127.0.0.1:7400", "127.0.0.1:7401"]);
    check("native = \"[::1]:1\"", ["[::1]:1", "127.0.0.1:7401"]);
    let everywhere = "native = \"0.0.0.0:1\"\ncontrol = \"[::]:2\"\n";
    check(&format!("{everywhere}advertise = \"10.0.0.5\""), ["10.0.0.5:1", "10.0.0.5:2"]);
    check(&format!("{everywhere}advertise = \"fd00::5\""), ["[fd00::5]:1", "[fd00::5]:2"]);

    let allowed = "it must be the address at which others reach this node";
    for (text, want) in [
        ("native = \"0.0.0.0:1\"", "0.0.0.0:1 is a wildcard address"),
        ("control = \"[::]:1\"", "[::]:1 is a wildcard address"),
        ("native = \"0.0.0.0:1\"\nadvertise = \"\"", "set the key `advertise`"),
        ("native = \"127.0.0.1:0\"", "127.0.0.1:0 has port 0"),
        ("control = \"10.0.0.5:0\"\nadvertise = \"10.0.0.6\"", "specify a port"),
        ("advertise = \"0.0.0.0\"", allowed),
        ("advertise = \"::\"", allowed),
        ("advertise = \"10.0.0.5:7400\"", allowed),
        ("advertise = \"node5\"", allowed),
    ] {
        check_refused(text, &[], want);
    }
}

#[test]
fn unknown_keys_suggest_the_closest_match() {
    for (text, want) in [
        ("natvie = \"x\"", "unknown key `natvie`: did you mean `native`?"),
        ("zones = 1", "did you mean `zone`?"),
        ("[cluster]\npg_cuont = 1", "unknown key `cluster.pg_cuont`: did you mean `cluster.pg_count`?"),
        ("[clutser]\nprofile = \"4+2\"", "did you mean `cluster.profile`?"),
        ("profile = \"4+2\"", "did you mean"),
        ("cluster = 1", "unknown key `cluster`"),
    ] {
        check_refused(text, &[], want);
    }
    check_refused(
        "",
        &[("CLOUDSYNC_ZNOE", "a")],
        "variable CLOUDSYNC_ZNOE: unknown key `znoe`: did you mean `zone`?",
    );
}

#[test]
fn bad_values_say_what_is_allowed() {
    for (text, want) in [
        ("data = \"\"", "key `data` cannot be \"\": it must be the path of a directory"),
        ("zone = \"a b\"", "key `zone` cannot be \"a b\": it must be a name"),
        ("zone = 5", "key `zone` cannot be 5"),
        ("roles = []", "at least one"),
        ("roles = [\"disk\"]", "\"meta\" and \"block\""),
        ("roles = \"meta\"", "it must be a list"),
        ("native = \"localhost:1\"", "it must be an address and port"),
        ("control = \"127.0.0.1\"", "it must be an address and port"),
        ("disks = [1]", "a list of directory paths"),
        ("disks = [\"\"]", "a list of directory paths"),
        ("[cluster]\nprofile = \"4\"", "key `cluster.profile` cannot be \"4\": it must be k+m"),
        ("[cluster]\npg_count = 3", "a power of two from 1 to 16384"),
        ("[cluster]\npg_count = 32768", "a power of two from 1 to 16384"),
        ("[cluster]\npg_count = -1", "a power of two"),
        ("[cluster]\npg_count = \"8\"", "a power of two"),
        ("[cluster]\ntree_partitions = 0", "a number from 1 to 256"),
        ("[cluster]\nindex_partitions = 257", "a number from 1 to 256"),
        (
            "[meta]\ndown_out = 4",
            "key `meta.down_out` cannot be 4: it must be a number of seconds from 5 to 86400",
        ),
        ("[meta]\ndown_out = \"10m\"", "a number of seconds"),
        ("a = 1\nb = = 2", "line 2"),
    ] {
        check_refused(text, &[], want);
        check_refused(text, &[], PATH);
    }
    check_refused("", &[("CLOUDSYNC_CLUSTER__PG_COUNT", "x")], "variable CLOUDSYNC_CLUSTER__PG_COUNT: key");
}

#[test]
fn inconsistent_settings_are_refused() {
    for (text, want) in [
        ("roles = [\"meta\"]\ndisks = [\"/a\"]", "has no \"block\""),
        ("disks = [\"/a\", \"/a\"]", "a directory twice"),
        ("[sign_in]\nissuer = \"https://a\"", "`sign_in.client_id` is missing"),
        ("[sign_in]\nclient_id = \"a\"", "`sign_in.issuer` is missing"),
        ("native = \"127.0.0.1:1\"\ncontrol = \"127.0.0.1:1\"", "different ports"),
    ] {
        check_refused(text, &[], want);
    }
    let many: Vec<String> = (0..=NODE_DISK_COUNT_MAX).map(|i| format!("\"/{i}\"")).collect();
    check_refused(&format!("disks = [{}]", many.join(", ")), &[], "a node can have at most 128");
    assert_eq!(load("roles = [\"meta\"]", &[]).unwrap().disks, Vec::<PathBuf>::new());
}

#[test]
fn a_missing_file_is_named() {
    let error = NodeConfig::load(&SimDisk::new(0), Path::new("/no.toml"), &[]).unwrap_err();
    assert_eq!(error.kind(), types::ErrorKind::NotFound);
    assert!(error.message().contains("/no.toml"), "{error}");
}

#[test]
fn overriding_variables_are_found() {
    let variables =
        [("CLOUDSYNC_ZONE", "a"), ("CLOUDSYNC_LOG", "info"), ("HOME", "/"), ("CLOUDSYNC_PORT", "tcp://a:1")];
    let variables: Vec<(String, String)> =
        variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    assert_eq!(overriding_variables(&variables), ["CLOUDSYNC_ZONE"]);
}

#[test]
fn the_manual_lists_every_key_with_its_default_and_variable() {
    let mut listed = BTreeSet::new();
    for line in env::testing::project_file("../../docs/reference/configuration.md")
        .lines()
        .filter(|line| line.starts_with("| `"))
    {
        let cells: Vec<&str> = line.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        if let ["", name, _, default, _, variable, ""] = cells[..] {
            assert!(listed.insert(format!("{name} = {default} ({variable})")), "{name} is listed twice");
        }
    }
    let defaults = NodeConfig::default();
    let row = |key: &Key| {
        let variable = key.name.to_uppercase().replace('.', "__");
        format!("{} = {} ({VARIABLE_PREFIX}{variable})", key.name, (key.show)(&defaults))
    };
    let actual: BTreeSet<String> = keys().map(row).collect();
    let different: Vec<&String> = actual.symmetric_difference(&listed).collect();
    assert!(different.is_empty(), "docs/reference/configuration.md and the code disagree: {different:#?}");
}
