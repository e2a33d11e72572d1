"""The control protocol to nodes on other machines. Only a client with addresses imports it."""
