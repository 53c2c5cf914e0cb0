//! Valid requests between the partitions of a move.

use bytes::Bytes;
use net::Request;
use proto::moves::{CarriedRoute, CarryRoute, MoveOrder, StartMove};
use proto::namespace::Expect;
use types::{InodeId, TenantId};

use super::fixtures::{ANN_HOME, ann, caller, p};
use crate::server::movers;

pub fn start_sample() -> Request {
    let order = MoveOrder {
        author: "user/ann".into(),
        mover: movers::pack(&caller(&ann())),
        path: p("/missing"),
        expect: Expect::Any,
        tokens: Vec::new(),
        target: ANN_HOME,
        owner: "user/ann".into(),
        tenant: TenantId::FIRST,
        may_share: false,
    };
    Request::of(&StartMove(ANN_HOME, 1, order), Bytes::new())
}

pub fn route_sample() -> Request {
    let route = CarriedRoute::Folder(InodeId(ANN_HOME.0 + 999), Vec::new());
    Request::of(&CarryRoute(movers::pack(&caller(&ann())), route), Bytes::new())
}
