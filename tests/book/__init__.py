"""What the book's pages say, and what a reader does with them, without a browser."""
