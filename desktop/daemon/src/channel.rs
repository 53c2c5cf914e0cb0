//! How commands reach the daemon: a socket, or on Windows a named pipe. Only the user can connect.

#[cfg(windows)]
mod pipe;
#[cfg(unix)]
mod socket;

#[cfg(windows)]
pub use pipe::{ControlListener, ServerStream, connect, listen};
#[cfg(unix)]
pub use socket::{ControlListener, ServerStream, connect, listen};
