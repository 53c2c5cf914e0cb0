//! The indexes on a simulated disk.
