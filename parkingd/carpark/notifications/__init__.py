"""Decides which node notifies whom, of what and when. See docs/internals/notifications.md."""
