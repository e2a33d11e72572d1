"""Opens the barriers of gates (promise P12). Everything here is kept in memory only, so a restart
opens nothing. See docs/internals/barriers.md."""
