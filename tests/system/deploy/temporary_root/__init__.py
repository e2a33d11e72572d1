"""A machine without containers, for the tests of the installer."""
