//! Admission lanes, which keep client traffic from starving consensus.

use proto::Method;
use types::Identity;

/// A class of requests that share capacity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lane {
    /// Raft messages, heartbeats and revocations from other nodes. Without them the cluster has no leaders
    /// and serves no one.
    Consensus,
    /// Administration and the state of the cluster.
    Control,
    /// Other node-to-node requests: shards and registrations.
    Nodes,
    /// Everything else, and what nodes ask on behalf of users.
    Clients,
}

impl Lane {
    /// All lanes.
    pub const ALL: [Lane; 4] = [Lane::Consensus, Lane::Control, Lane::Nodes, Lane::Clients];

    /// Classifies a request.
    pub fn of(caller: &Identity, method: u16) -> Self {
        use Method::{
            AdoptDisk, Announce, AskFor, ControlScrub, CreateNamespace, CreateToken, DestroyKeys,
            FetchHealing, FetchKeys, FetchMap, FetchStatus, FindNamespace, FinishSync, FollowRevocations,
            Heartbeat, IssueCertificate, Join, ListCertificates, ListKeys, ListSlowdowns, ListTokens,
            ListUpkeep, Raft, RegisterDisks, RemoveDisk, RemoveNode, RenewCertificate, ReportSlowdowns,
            RevokeCertificates, RevokeToken, RotateKeys,
        };
        match Method::from_number(method) {
            Some(Raft | Heartbeat | FollowRevocations | Announce) if caller.is_node() => Lane::Consensus,
            Some(AskFor) => Lane::Clients,
            Some(FetchMap | FindNamespace) if !caller.is_node() && !caller.is_admin() => Lane::Clients,
            Some(
                AdoptDisk | ControlScrub | CreateNamespace | CreateToken | DestroyKeys | FetchHealing
                | FetchKeys | FetchMap | FetchStatus | FindNamespace | FinishSync | IssueCertificate | Join
                | ListCertificates | ListKeys | ListTokens | RegisterDisks | RemoveDisk | RemoveNode
                | ListSlowdowns | ListUpkeep | ReportSlowdowns | RenewCertificate | RevokeCertificates
                | RevokeToken | RotateKeys,
            ) => Lane::Control,
            _ if caller.is_node() => Lane::Nodes,
            _ => Lane::Clients,
        }
    }

    /// The label used in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Lane::Consensus => "consensus",
            Lane::Control => "control",
            Lane::Nodes => "nodes",
            Lane::Clients => "clients",
        }
    }
}

#[cfg(test)]
mod tests {
    use types::NodeId;

    use super::*;

    #[test]
    fn the_method_and_caller_determine_the_lane() {
        let (node, user) = (Identity::Node(NodeId(1)), Identity::User("ann".into()));
        for (method, from_node, from_user) in [
            (Method::Raft, Lane::Consensus, Lane::Clients),
            (Method::Heartbeat, Lane::Consensus, Lane::Clients),
            (Method::FetchStatus, Lane::Control, Lane::Control),
            (Method::FetchMap, Lane::Control, Lane::Clients),
            (Method::AskFor, Lane::Clients, Lane::Clients),
            (Method::PutShard, Lane::Nodes, Lane::Clients),
            (Method::WriteNamespace, Lane::Nodes, Lane::Clients),
        ] {
            let lanes = [&node, &user].map(|who| Lane::of(who, method as u16));
            assert_eq!(lanes, [from_node, from_user], "{method:?}");
        }
        assert_eq!(Lane::of(&user, u16::MAX), Lane::Clients);
    }
}
