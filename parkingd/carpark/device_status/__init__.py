"""What each node observes of cameras and other devices, shown on every node. Kept in memory."""
