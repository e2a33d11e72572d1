"""A request inside the node: its object, and the rule for requests whose client has given up."""
