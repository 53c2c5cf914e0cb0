//! The tables of a tree partition, each with its life: what every job that spans all tables does with it.
//!
//! Owns: the only list of tables. A key cannot be built without a [`Table`], and no table compiles without its answers.
//! Knows nothing of: rows. Each job matches its own column exhaustively.

/// Where garbage collection finds the chunks that a row needs (I-GC).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnCollection {
    /// The row refers to no chunk.
    Ignored,
    Version,
    Body,
    Part,
    Snapshot,
    Hidden,
    Conflict,
}

/// Which slot a row moves with (I-SLOT). All but `InSlot` are partition-wide, and sort after all slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnMove {
    /// The one that its key begins with.
    InSlot,
    /// None. If it governs the slots, a new partition has to inherit it.
    Stays,
    /// That of the file, link, login or namespace that its key ends with.
    ByFile,
    ByLink,
    ByLogin,
    ByNamespace,
    /// Its key ends with a namespace and a number.
    ByJob,
}

/// What a restore to an earlier time makes of a table (I-ERASE). From `Accounts` on, each names a rule of `carry`, which
/// keeps later restrictions in force. They apply in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnRestore {
    /// It is as it was then, since it neither gives access nor protects anything.
    Past,
    /// It is as the archive last knew it.
    Newest,
    /// It changes with the rows of another table.
    Derived,
    /// It is as it was then, which reopens what was deleted later, so the report lists it.
    Reported,
    Accounts,
    Providers,
    Devices,
    Links,
    Groups,
    Members,
    Folders,
    Departures,
    Grants,
    Hooks,
    Owners,
    Buckets,
    Settings,
    Objects,
    Files,
    Policies,
    Holds,
    Erasures,
    Rules,
    Tenants,
}

/// Whether a rewind may write to a table (I-REWIND). It changes files and objects, but nobody's access.
#[cfg(test)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRewind {
    Written,
    Spared,
}

/// What a legal hold means for the rows of what it covers (I-HOLD).
#[cfg(test)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnHold {
    /// People go on working.
    Free,
    /// A row goes only where another takes its place, as when an object is renamed.
    Kept,
    /// No row is added, since this is where purges put things.
    Shut,
}

/// When a row goes, once its file or namespace is purged or its person erased (I-ERASE).
///
/// The numbers give the order. Old logs must give the same rows, so it is fixed, and a new table takes number 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnErasure {
    /// Its key begins with a file's id.
    InFile(u8),
    /// Its key is a file's id, and it goes last.
    WithFile,
    /// Its key begins with a namespace's id.
    InSpace(u8),
    /// Its key is a namespace's id, and it goes last.
    WithSpace,
    /// Its key is a login.
    WithLogin,
    /// The code that keeps the table removes it, along with what it indexes or belongs to.
    ByRule,
    /// No erasure removes it.
    Remains,
}

/// A table's answers. Every command of this crate's tests is checked against the last three.
#[derive(Clone, Copy, Debug)]
pub struct TableLife {
    pub collection: OnCollection,
    pub slot_move: OnMove,
    pub restore: OnRestore,
    #[cfg(test)]
    pub rewind: OnRewind,
    #[cfg(test)]
    pub hold: OnHold,
    pub erasure: OnErasure,
}

macro_rules! tables {
    ($(
        $name:ident = $tag:literal:
        $collection:ident, $slot_move:ident, $restore:ident, $rewind:ident, $hold:ident, $erasure:ident $(($turn:literal))?;
    )*) => {
        /// The key byte that follows the slot. The order is that of the keys.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum Table {
            $($name = $tag,)*
        }

        impl Table {
            pub const fn from_tag(tag: u8) -> Option<Self> {
                match tag {
                    $($tag => Some(Self::$name),)*
                    _ => None,
                }
            }

            pub const fn life(self) -> TableLife {
                match self {
                    $(Self::$name => TableLife {
                        collection: OnCollection::$collection,
                        slot_move: OnMove::$slot_move,
                        restore: OnRestore::$restore,
                        #[cfg(test)]
                        rewind: OnRewind::$rewind,
                        #[cfg(test)]
                        hold: OnHold::$hold,
                        erasure: OnErasure::$erasure $(($turn))?,
                    },)*
                }
            }
        }
    };
}

tables! {
    //                     collection move        restore    rewind   hold  erasure
    Namespace = b'n':      Ignored,  InSlot,      Owners,    Written, Kept, WithSpace;
    Name = b'm':           Ignored,  InSlot,      Past,      Spared,  Kept, ByRule;
    Dirent = b'd':         Ignored,  InSlot,      Past,      Written, Free, InFile(1);
    Inode = b'i':          Ignored,  InSlot,      Past,      Written, Kept, WithFile;
    Version = b'v':        Version,  InSlot,      Files,     Written, Kept, InFile(2);
    Journal = b'j':        Ignored,  InSlot,      Past,      Written, Kept, InSpace(3);
    Trash = b't':          Ignored,  InSlot,      Past,      Written, Free, InSpace(14);
    TrashPath = b'u':      Ignored,  InSlot,      Past,      Written, Free, InSpace(4);
    Request = b'r':        Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    InodeCount = b'c':     Ignored,  InSlot,      Past,      Written, Free, Remains;
    NamespaceCount = b'k': Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Account = b'p':        Ignored,  InSlot,      Accounts,  Spared,  Kept, Remains;
    Device = b'q':         Ignored,  InSlot,      Devices,   Spared,  Free, ByRule;
    DeviceCount = b'o':    Ignored,  InSlot,      Past,      Written, Free, Remains;
    DeviceOf = b'f':       Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Group = b'g':          Ignored,  InSlot,      Groups,    Spared,  Free, Remains;
    Member = b'h':         Ignored,  InSlot,      Members,   Spared,  Free, ByRule;
    MemberOf = b'b':       Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Access = b'x':         Ignored,  InSlot,      Grants,    Spared,  Free, InSpace(17);
    AccessCount = b'y':    Ignored,  InSlot,      Derived,   Spared,  Free, InSpace(10);
    Quota = b'z':          Ignored,  InSlot,      Past,      Spared,  Free, InSpace(11);
    QuotaLease = b'w':     Ignored,  InSlot,      Past,      Written, Free, Remains;
    Allotted = b's':       Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Link = b'l':           Ignored,  InSlot,      Providers, Spared,  Free, WithLogin;
    Subject = b'S':        Ignored,  InSlot,      Derived,   Spared,  Free, Remains;
    Bucket = b'B':         Ignored,  InSlot,      Buckets,   Spared,  Kept, InSpace(9);
    Setting = b'T':        Ignored,  InSlot,      Settings,  Spared,  Free, InSpace(8);
    Object = b'O':         Ignored,  InSlot,      Past,      Written, Kept, InSpace(15);
    Body = b'C':           Body,     InSlot,      Objects,   Written, Kept, InSpace(5);
    Upload = b'U':         Ignored,  InSlot,      Past,      Spared,  Free, InSpace(16);
    Part = b'V':           Part,     InSlot,      Past,      Written, Free, InSpace(6);
    Gone = b'G':           Ignored,  InSlot,      Past,      Written, Free, InSpace(7);
    Retention = b'H':      Ignored,  InSlot,      Policies,  Spared,  Free, WithSpace;
    Pin = b'K':            Ignored,  InSlot,      Past,      Spared,  Free, InFile(3);
    Doomed = b'X':         Ignored,  InSlot,      Past,      Spared,  Shut, ByRule;
    Root = b'Q':           Ignored,  InSlot,      Folders,   Written, Free, ByRule;
    Mount = b'M':          Ignored,  InSlot,      Past,      Written, Free, InSpace(12);
    SharedLink = b'W':     Ignored,  InSlot,      Links,     Spared,  Free, ByRule;
    SharedLinkOf = b'Y':   Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    LinkUses = b'Z':       Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Hook = b'N':           Ignored,  InSlot,      Hooks,     Spared,  Free, InSpace(18);
    Subscription = b'A':   Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Replication = b'I':    Ignored,  InSlot,      Past,      Spared,  Free, WithSpace;
    Trashed = b'5':        Ignored,  InSlot,      Reported,  Written, Free, ByRule;
    TrashedBy = b'6':      Ignored,  InSlot,      Past,      Written, Free, InSpace(13);
    Standing = b'7':       Ignored,  InSlot,      Accounts,  Spared,  Free, ByRule;
    LinkTerms = b'8':      Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Marks = b'9':          Ignored,  InSlot,      Past,      Spared,  Free, WithLogin;
    Document = b'!':       Ignored,  InSlot,      Past,      Written, Free, InFile(5);
    Update = b'#':         Ignored,  InSlot,      Past,      Spared,  Free, InFile(6);
    Snapshot = b'$':       Snapshot, InSlot,      Past,      Spared,  Free, ByRule;
    Comment = b'%':        Ignored,  InSlot,      Past,      Spared,  Kept, InFile(4);
    Mentions = b'&':       Ignored,  InSlot,      Past,      Spared,  Free, WithLogin;
    Hidden = b'(':         Hidden,   InSlot,      Past,      Written, Shut, ByRule;
    Alarm = b')':          Ignored,  InSlot,      Past,      Spared,  Free, ByRule;
    LegalHold = b':':      Ignored,  InSlot,      Holds,     Written, Free, Remains;
    Erased = b';':         Ignored,  InSlot,      Erasures,  Spared,  Shut, Remains;
    Origin = b'<':         Ignored,  InSlot,      Past,      Written, Kept, InSpace(1);
    Rewind = b'=':         Ignored,  InSlot,      Past,      Written, Free, InSpace(2);
    Locks = b'?':          Ignored,  InSlot,      Past,      Written, Free, ByRule;
    LockedBelow = b'@':    Ignored,  InSlot,      Past,      Written, Free, ByRule;
    LockedCount = b'[':    Ignored,  InSlot,      Past,      Written, Free, ByRule;
    Rewinding = b',':      Ignored,  ByJob,       Past,      Written, Free, Remains;
    Rules = b'>':          Ignored,  Stays,       Rules,     Spared,  Free, Remains;
    AuditHash = b'.':      Ignored,  Stays,       Newest,    Written, Free, Remains;
    AuditChain = b'/':     Ignored,  Stays,       Newest,    Written, Free, Remains;
    Unsaved = b'*':        Ignored,  ByFile,      Past,      Written, Free, ByRule;
    Directory = b'+':      Ignored,  ByLogin,     Derived,   Spared,  Free, ByRule;
    Linked = b'-':         Ignored,  ByLink,      Derived,   Spared,  Free, ByRule;
    Listed = b'P':         Ignored,  ByLogin,     Derived,   Spared,  Free, ByRule;
    Reach = b'R':          Ignored,  ByNamespace, Derived,   Spared,  Free, ByRule;
    Hooked = b'J':         Ignored,  ByJob,       Derived,   Spared,  Free, ByRule;
    AuditEvent = b'D':     Ignored,  Stays,       Newest,    Written, Free, Remains;
    AuditRange = b'E':     Ignored,  Stays,       Newest,    Written, Free, Remains;
    Answer = b'e':         Ignored,  Stays,       Past,      Spared,  Free, Remains;
    Answers = b'a':        Ignored,  Stays,       Past,      Spared,  Free, Remains;
    Released = b'L':       Ignored,  Stays,       Past,      Spared,  Free, Remains;
    Fence = b'F':          Ignored,  Stays,       Past,      Spared,  Free, Remains;
    IdFloor = b'4':        Ignored,  Stays,       Past,      Spared,  Free, Remains;
    HeldPeople = b']':     Ignored,  Stays,       Holds,     Spared,  Free, Remains;
    Delivered = b'_':      Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Withdrawn = b'~':      Ignored,  InSlot,      Departures, Spared, Free, InSpace(0);
    Credential = b'{':     Ignored,  InSlot,      Derived,   Spared,  Free, ByRule;
    Guest = b'}':          Ignored,  InSlot,      Past,      Spared,  Free, WithLogin;
    Forward = b'|':        Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Handout = b'`':        Ignored,  InSlot,      Past,      Spared,  Free, ByRule;
    Profile = b'"':        Ignored,  InSlot,      Past,      Spared,  Free, WithLogin;
    GroupProfile = b'\'':  Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Tenant = 0x1f:         Ignored,  InSlot,      Tenants,   Spared,  Free, Remains;
    Offer = b'\\':         Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Imported = 0x1e:       Ignored,  InSlot,      Past,      Spared,  Free, InSpace(0);
    VersionName = 0x1d:    Ignored,  InSlot,      Past,      Spared,  Free, InSpace(0);
    Conflict = 0x10:       Conflict, InSlot,      Past,      Written, Free, InFile(0);
    UploadCount = 0x11:    Ignored,  InSlot,      Past,      Spared,  Free, Remains;
    Inbox = b' ':          Ignored,  InSlot,      Past,      Spared,  Free, WithLogin;
    Past = 0x14:           Ignored,  InSlot,      Past,      Written, Free, WithFile;
    Clock = 0x15:          Ignored,  InSlot,      Past,      Written, Free, Remains;
    Team = 0x16:           Ignored,  InSlot,      Past,      Spared,  Free, WithSpace;
    Tie = 0x17:            Ignored,  InSlot,      Past,      Spared,  Free, InFile(8);
    Known          = 0x18:  Ignored,     InSlot,       Derived,     Spared,   Free,  ByRule;
    Returned       = 0x19:  Ignored,     InSlot,       Past,        Spared,   Free,  WithLogin;
    Horizon = 0x1a:        Ignored,  InSlot,      Past,      Spared,  Free, InSpace(0);
}

impl Table {
    pub const fn tag(self) -> u8 {
        self as u8
    }

    /// Whether a row is somebody's data or its history, which only the gate deletes (I-HOLD).
    pub const fn is_kept(self) -> bool {
        use Table as T;
        matches!(self, T::Namespace | T::Inode | T::Version | T::Conflict | T::Comment | T::Trash | T::Hidden)
            || matches!(self, T::Journal | T::Origin | T::Bucket | T::Object | T::Body | T::Account)
    }

    /// All tables, in key order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..=u8::MAX).filter_map(Self::from_tag)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_table_has_a_tag_of_slot_moves() {
        assert_eq!(crate::moving::custody::table::ALL.map(Table::from_tag), [None; 5]);
    }

    #[test]
    fn only_the_gate_deletes_what_a_hold_keeps() {
        let is_open = |table: &Table| table.life().hold == OnHold::Kept && !table.is_kept();
        assert_eq!(Vec::from_iter(Table::all().filter(is_open)), [Table::Name], "a name is only an index");
    }
}
