//! The hello exchange, in which two programs check that they share a protocol and a cluster.

use proto::{PROTOCOL, RELEASE};
use types::{ClusterId, Error, ErrorCause, Identity, Result};

use crate::frame::{Frame, Hello};

/// This program's hello. A roaming client may be silent while it is idle, and the server then only answers its pings.
pub(crate) fn ours(cluster: ClusterId, is_roaming: bool) -> Hello {
    Hello { protocol: PROTOCOL, is_roaming, cluster }
}

/// A server's check of a client's hello. `download_page` is where the cluster offers its programs.
pub(crate) fn check_client(
    cluster: ClusterId,
    (who, theirs): (&Identity, &Hello),
    download_page: impl FnOnce() -> Option<String>,
) -> Result<()> {
    if theirs.protocol != PROTOCOL && (who.is_node() || who.is_edge()) {
        return Err(other_protocol(format!(
            "that node runs CloudSync {RELEASE} (protocol {PROTOCOL}), and this machine a release with another \
             protocol: stop all nodes and edges, install one release on all, and start them"
        )));
    }
    if theirs.protocol != PROTOCOL {
        let page = download_page().map(|page| format!("{page} or ")).unwrap_or_default();
        return Err(other_protocol(format!(
            "the cluster runs CloudSync {RELEASE} (protocol {PROTOCOL}), but this program speaks protocol {}: install \
             CloudSync {RELEASE} here, from {page}your administrator. Unsent changes are kept until then",
            theirs.protocol
        )));
    }
    check_cluster(cluster, theirs.cluster)
}

/// A client's check of the answer to its hello.
pub(crate) fn check_server(ours: &Hello, answer: &Frame) -> Result<()> {
    let theirs = Hello::decode(answer)?;
    if theirs.protocol != PROTOCOL {
        return Err(other_protocol(format!(
            "this program is CloudSync {RELEASE} (protocol {PROTOCOL}), but the node speaks protocol {}: install \
             CloudSync {RELEASE} on all nodes, or get the cluster's release from its web app or your administrator. \
             Unsent changes are kept until then",
            theirs.protocol
        )));
    }
    check_cluster(ours.cluster, theirs.cluster)
}

/// `Unavailable`, so that a device waits with its unsent work. `Invalid` would tell it that the cluster was restored.
fn other_protocol(message: String) -> Error {
    Error::unavailable(message).with_cause(ErrorCause::OtherProtocol)
}

fn check_cluster(ours: ClusterId, theirs: ClusterId) -> Result<()> {
    if ours != theirs {
        return Err(Error::denied(format!(
            "one side belongs to cluster {ours}, the other to {theirs}; check the address and the credential file"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;

    const CLUSTER: ClusterId = ClusterId([1; 16]);

    #[test]
    fn only_the_same_protocol_and_cluster_pass() {
        for (protocol, cluster, want) in [
            (PROTOCOL, CLUSTER, None),
            (PROTOCOL - 1, CLUSTER, Some(ErrorKind::Unavailable)),
            (PROTOCOL + 1, CLUSTER, Some(ErrorKind::Unavailable)),
            (PROTOCOL, ClusterId([2; 16]), Some(ErrorKind::Denied)),
        ] {
            let theirs = Hello { protocol, is_roaming: true, cluster };
            let checks = [
                check_client(CLUSTER, (&Identity::Anonymous, &theirs), || None),
                check_server(&ours(CLUSTER, false), &Frame::hello(&theirs)),
            ];
            assert_eq!(checks.map(|check| check.err().map(|e| e.kind())), [want; 2], "{theirs:?}");
        }
    }

    #[test]
    fn a_refusal_says_what_to_install_and_where_from() {
        let theirs = Hello { protocol: 2, ..ours(CLUSTER, true) };
        let refusal = check_client(CLUSTER, (&Identity::Anonymous, &theirs), || {
            Some("https://files.test/desktop".into())
        })
        .unwrap_err();
        let remedy = format!(
            "install CloudSync {RELEASE} here, from https://files.test/desktop or your administrator"
        );
        assert!(refusal.message().contains(&remedy), "{refusal}");
        let refusal =
            check_client(CLUSTER, (&Identity::Node(types::NodeId(2)), &theirs), || None).unwrap_err();
        assert!(refusal.is_other_protocol() && refusal.message().contains("stop all nodes"), "{refusal}");
    }
}
