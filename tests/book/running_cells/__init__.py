"""A reader runs and edits the first part's cells, in a kernel or as on the site."""
