"""The operating system: clocks, descriptors, files, the runtime directory and systemd."""
