"""The shared past: the journal lines and counts that every node keeps."""
