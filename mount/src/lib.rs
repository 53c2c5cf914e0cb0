//! Mounts a namespace as a file system.
