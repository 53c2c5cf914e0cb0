//! Golden encodings of garbage collection commands.

use super::*;
use crate::gc::{Amount, Fate, GcChange, GcCycle, GcHaste, GcTally, Verdict};

#[test]
fn garbage_collection_commands_are_frozen() {
    let root = |name, change| command(name, RootCommand::Collect(change));
    let (condemned, swept) = (Amount { chunks: 3, bytes: 300 }, Amount { chunks: 4, bytes: 301 });
    let tally = GcTally { marked: 1, chunks: 2, condemned, abandoned: 5, spared: 6, swept };
    let cycle = GcCycle { cycle: GcEpoch(7), ended: Millis(300), tally };
    let verdict = |fate| Verdict { chunk: CHUNK.within(SCOPE), generation: Generation(300), fate };
    let verdicts = [Fate::Condemned, Fate::Spared, Fate::Swept].map(verdict).into();
    let lines = [
        root("pause", GcChange::Pause(true)),
        root("want", GcChange::Want(GcHaste { without_grace: true, force: false })),
        root("stop", GcChange::Stop(300)),
        root("end", GcChange::End { cycle, released: 302 }),
        command("fence", NamespaceCommand::Fence(GcEpoch(300))),
        command("advance", IndexCommand::Advance(GcEpoch(300))),
        command("judge", IndexCommand::Judge { cycle: GcEpoch(7), verdicts }),
    ];
    expect![[r#"
        pause 0101050000000100010a0001
        want 0101050000000100010a010100
        stop 0101050000000100010a02ac02
        end 0101050000000100010a0307ac02010203ac02050604ad02ae02
        fence 01010500000001000108ac02
        advance 01010500000001000104ac02
        judge 01010500000001000105070320(chunk)01ac020020(chunk)01ac020120(chunk)01ac0202
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn the_marks_of_senders_are_frozen() {
    let mark = crate::index::SentMark([0xcc; 16]);
    let lines = [
        command(
            "register",
            IndexCommand::RegisterSent { epoch: Epoch(7), chunks: Vec::new(), marks: vec![Some(mark), None] },
        ),
        command("pin", IndexCommand::PinSent(vec![(CHUNK.within(SCOPE), POSSESSION, Some(mark))])),
        command("forget", IndexCommand::ForgetSent(vec![mark])),
    ];
    expect![[r#"
        register 010111000000010001080700020110cccccccccccccccccccccccccccccccc00
        pin 010111000000010001090120(chunk)0110bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb0110cccccccccccccccccccccccccccccccc
        forget 0101110000000100010a0110cccccccccccccccccccccccccccccccc
    "#]].assert_eq(&lines.concat());
}
