"""Presents a checked history as text, JSON, a page and a picture."""
