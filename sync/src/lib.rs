//! Two-way sync of a local folder.
