"""A reader runs and edits the cells of the book's pages."""
