"""The gossip transport over ZeroMQ. Its entry point is `transport.Transport`. No other package uses
zmq for network traffic; the control socket has its own modules."""
