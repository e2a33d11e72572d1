"""The HTTP/1.1 server of the ops port and of the API port."""
