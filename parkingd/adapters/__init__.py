"""Import paths that released programs and examples use. Nothing in parkingd imports them."""
