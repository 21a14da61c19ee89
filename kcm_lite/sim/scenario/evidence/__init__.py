"""Find the assertions that have passed without evidence, and say why in a note."""
