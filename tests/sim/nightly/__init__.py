"""Nightly imports of generated lists: what a release read rightly, the tree reads rightly too."""
