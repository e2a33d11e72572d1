"""The parts of the office's port."""
