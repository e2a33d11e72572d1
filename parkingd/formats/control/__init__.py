"""The frames and messages of the control socket."""
