"""Records what cameras, imports and corrections say about cars."""
