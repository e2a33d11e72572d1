"""What all parts of a node share: its context, its outbox and its journal."""
