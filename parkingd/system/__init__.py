"""The operating system: clocks, descriptors, files, signals, the runtime directory and systemd."""
