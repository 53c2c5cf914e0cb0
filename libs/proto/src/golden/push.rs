//! Golden bytes of the Web Push commands and messages.

use types::{DeviceId, Login, PartitionId};

use super::people::people;
use super::*;
use crate::people::PeopleChange;
use crate::push::{
    ChangePush, FetchPush, FindSubscribers, PushChange, PushStatus, PushSubscription, Subscriber,
    SubscriberList,
};

#[test]
fn push_commands_and_messages_are_frozen() {
    let login = Login::parse("ann").unwrap();
    let subscriber = Subscriber { login: login.clone(), device: DeviceId(300) };
    let subscription = PushSubscription {
        endpoint: "e".into(),
        public_key: vec![4, 5],
        auth_secret: [7; 16],
        contact: Some("c".into()),
    };
    let command = |name, change| {
        people(name, PeopleChange::ChangePush(ChangePush { subscriber: subscriber.clone(), change }))
    };
    let lines = [
        command("subscribe", PushChange::Subscribe(subscription.clone())),
        command("unsubscribe", PushChange::Unsubscribe),
        command("expire", PushChange::Expire { endpoint: "e".into() }),
        hex("fetch_push", &FetchPush(subscriber.clone())),
        hex("push_status", &PushStatus { server_key: Some(vec![4]), subscription: Some(subscription) }),
        hex("find_subscribers", &FindSubscribers { partition: PartitionId(3), logins: vec![login] }),
        hex("subscribers", &SubscriberList { subscribers: vec![subscriber] }),
    ];
    expect![[r#"
        subscribe 0101070000000100010408757365722f616e6e01000a0000011003616e6eac0200016502040507070707070707070707070707070707010163
        unsubscribe 0101070000000100010408757365722f616e6e01000a0000011003616e6eac0201
        expire 0101070000000100010408757365722f616e6e01000a0000011003616e6eac02020165
        fetch_push 010003616e6eac02
        push_status 010001010401016502040507070707070707070707070707070707010163
        find_subscribers 0100030103616e6e
        subscribers 01000103616e6eac02
    "#]].assert_eq(&lines.concat());
}
