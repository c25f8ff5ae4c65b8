"""Two sites, of which one mirrors the other."""
