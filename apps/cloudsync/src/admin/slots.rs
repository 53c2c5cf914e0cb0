//! `admin slot` and `admin region move`: moving metadata between tree partitions.

use std::cmp::Reverse;

use commands::args::{AdminSlot, SlotRef};
use commands::exit;
use commands::output::{Outcome, Table};
use device::{NamespaceRef, Session};
use proto::map::PartitionKind;
use proto::slot_moves::{ControlSlots, MovePhase, SlotLedger, SlotMove, SlotStatus};
use serde_json::{Value, json};
use types::{PartitionId, RegionId, Result, Slot, counted};

use crate::limits::BUSY_SLOT_COUNT;

/// Runs a command.
pub async fn run(session: &Session, command: AdminSlot) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let find = async |slot| match slot {
        SlotRef::Number(slot) => Ok(slot),
        SlotRef::Of(namespace) => session.find(&namespace).await.map(|id| id.slot()),
    };
    let order = match command {
        AdminSlot::List => return Ok(list(session).await?),
        AdminSlot::Show { slot } => return Ok(show(session, find(slot).await?).await?),
        AdminSlot::Move { slot, partition } => {
            let slot = find(slot).await?;
            cluster.move_slot(slot, PartitionId(partition)).await?;
            let text = format!("slot {slot} is in partition {partition}");
            return Ok(Outcome::ok(text, json!({ "slot": slot, "partition": partition })));
        }
        AdminSlot::Cancel => ControlSlots::Cancel,
        AdminSlot::Balance { state, above } => ControlSlots::Balance((state == "on").then_some(above)),
    };
    let (text, value) = describe(&cluster.ask_root(&order).await?.ledger);
    Ok(Outcome::ok(text, value))
}

/// Moves a namespace's slot to a partition that is led in a region.
pub async fn move_to_region(
    session: &Session,
    target: &NamespaceRef,
    region: RegionId,
    name: &str,
) -> exit::Result<Outcome> {
    let (cluster, id) = (&session.cluster, session.find(target).await?);
    let slot = id.slot();
    let namespaces = cluster.list_slot(slot).await?;
    if !namespaces.iter().any(|info| info.id == id) {
        return Err(types::Error::not_found(format!("there is no namespace {target}")).into());
    }
    let started = cluster.ask_root(&ControlSlots::MoveToRegion(slot, region)).await?;
    let (is_rehomed, others) = (started.rehomed.is_some(), namespaces.len() as u64 - 1);
    let partition = cluster.await_move(started).await?.slots.partition(slot);
    let mut text = format!(
        "{target} is in partition {partition}, whose home is {name}; it shares slot {slot} with {}",
        counted(others, "other namespace")
    );
    if is_rehomed {
        text +=
            &format!("\n{name} was home to no partition, so all of partition {partition} will be led there");
    }
    let value = json!({
        "namespace": id.0,
        "region": name,
        "slot": slot,
        "partition": partition.0,
        "other_namespaces": others,
        "rehomed": is_rehomed,
    });
    Ok(Outcome::ok(text, value))
}

async fn show(session: &Session, slot: Slot) -> Result<Outcome> {
    let partition = session.cluster.ask_root(&ControlSlots::Show).await?.slots.partition(slot);
    let (mut table, mut values) = (Table::new(&["namespace", "name", "owner", ">files"]), Vec::new());
    for info in session.cluster.list_slot(slot).await? {
        values.push(json!({ "id": info.id.0, "name": info.name, "owner": info.owner, "files": info.files }));
        table.row([format!("id:{}", info.id), info.name, info.owner, info.files.to_string()]);
    }
    let text = format!("slot {slot} is in partition {partition}\n{}", table.render());
    Ok(Outcome::ok(text, json!({ "slot": slot, "partition": partition.0, "namespaces": values })))
}

async fn list(session: &Session) -> Result<Outcome> {
    let SlotStatus { ledger, slots, .. } = session.cluster.ask_root(&ControlSlots::Show).await?;
    let (map, load) = (session.cluster.map(), session.cluster.fetch_slot_load().await?);
    let mut table = Table::new(&[">partition", "voters", ">slots", ">commits/s", "busiest slots"]);
    let mut values = Vec::new();
    for id in map.of_kind(PartitionKind::Tree) {
        let count: u16 = slots.of(id).iter().map(|(first, last)| last.number() - first.number() + 1).sum();
        let mut busy = Vec::from_iter(load.iter().filter(|(slot, _)| slots.partition(**slot) == id));
        let rate: u64 = busy.iter().map(|(_, rate)| u64::from(**rate)).sum();
        busy.sort_by_key(|(_, rate)| Reverse(**rate));
        busy.truncate(BUSY_SLOT_COUNT);
        table.row([
            id.to_string(),
            Vec::from_iter(map.voters(id).iter().map(ToString::to_string)).join(" "),
            count.to_string(),
            rate.to_string(),
            Vec::from_iter(busy.iter().map(|(slot, rate)| format!("slot:{slot} ({rate}/s)"))).join(", "),
        ]);
        let busy = Vec::from_iter(
            busy.iter().map(|(slot, rate)| json!({ "slot": slot, "commits_per_second": rate })),
        );
        values.push(json!({ "id": id.0, "voters": map.voters(id), "slots": count, "commits_per_second": rate, "busiest": busy }));
    }
    let (text, mut value) = describe(&ledger);
    value["partitions"] = values.into();
    Ok(Outcome::ok(format!("{}\n\n{text}", table.render().trim_end()), value))
}

fn describe(ledger: &SlotLedger) -> (String, Value) {
    let mut lines = vec![match ledger.balance_above {
        Some(rate) => format!("the balancer relieves nodes above {rate} commits/s"),
        None => "the balancer is off".to_owned(),
    }];
    let mut value = json!({ "balance_above": ledger.balance_above, "move": null, "failure": ledger.failure });
    if let Some(SlotMove { slot, source, target, phase, .. }) = ledger.current {
        let phase = match phase {
            MovePhase::Copying => "copying",
            MovePhase::Committed => "committed",
            MovePhase::Aborted => "aborted",
        };
        lines.push(format!("move of slot {slot} from partition {source} to {target}: {phase}"));
        value["move"] = json!({ "slot": slot, "source": source.0, "target": target.0, "phase": phase });
    } else {
        lines.push("no slot is moving".to_owned());
    }
    lines.extend(ledger.failure.iter().map(|reason| format!("the last move was aborted: {reason}")));
    (lines.join("\n"), value)
}
