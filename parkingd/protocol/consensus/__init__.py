"""How a majority agrees to what is told and recorded about cars, in a lot of the mode `strong`."""
