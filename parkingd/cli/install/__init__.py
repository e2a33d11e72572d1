"""`parkingd install` and `parkingd uninstall`: a node as a service of systemd.

`command` becomes the root user. `sources` finds what this machine has, `settings` derives the
service's configuration from it, and `installation` and `removal` turn that into a list of steps.
Every check runs while the list is made, so a refusal changes nothing, and a dry run only prints the
list.

Invariant: a running daemon never imports this package.
"""
