"""Records the README's trial on real daemons, as an animated SVG picture."""
