//! Tests of a real node in this process. They share one binary, since each would link the whole server.

mod process;
mod renewal;
mod sealed;
