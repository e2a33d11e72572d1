"""The estimate of the cars inside, on scripted nodes."""
