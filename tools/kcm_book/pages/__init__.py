"""What becomes of cells and pages on the site."""
