"""The static checks of the book. Each one yields messages with the place and the remedy."""
