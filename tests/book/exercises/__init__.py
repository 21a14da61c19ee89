"""The starters and the solutions of the book's exercises."""
